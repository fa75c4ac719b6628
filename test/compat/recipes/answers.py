"""Answers the questions of docs/recipes.md. Reads the plant's points as JSON, and prints the rows for each question.

Durations are counted second by second, so that this program shares no method with the database.
"""

import json
import sys
from types import SimpleNamespace

import pandas as pd

ZONE = "Europe/Berlin"
WEEK = ("03-24", "03-31")


def read_meter(machine, kwh):
    """Returns the defects, which the simulation names, and the energy in each second."""
    defects = pd.Series(None, kwh.index, dtype=object)
    if "wrongKwh" in machine:
        value = machine["wrongKwh"][1]
        defects[kwh == value] = "spike" if value > 0 else "dip"
    kwh = kwh[defects.isna()]
    falls = kwh.diff() < 0
    if "replaced" in machine:
        defects[kwh.index[falls]] = "drop"
    total = kwh.diff().mask(falls, 0 if "replaced" in machine else kwh).fillna(0).cumsum()
    return defects.dropna(), total.resample("s").interpolate().diff().shift(-1).dropna()


def read_machine(machine):
    pieces = {}
    for points in machine["points"]:
        index = pd.to_datetime(points["timesMs"], unit="ms", utc=True).tz_convert(ZONE)
        pieces.setdefault(points["measurement"], []).append(pd.Series(points["values"], index))
    series = {name: pd.concat(some).sort_index() for name, some in pieces.items()}
    series["defects"], series["energy"] = read_meter(machine, series["kwh"])
    return SimpleNamespace(path=f"root.demo.{machine['name']}", line=machine["line"], vendor=machine["vendor"], **series)


PLANT = {machine["name"]: read_machine(machine) for machine in json.load(sys.stdin)}
MACHINES = [PLANT[name] for name in sorted(PLANT)]
PRESS = PLANT["press1"]
ANSWERS = {}


def at(text):
    return pd.Timestamp(f"2025-{text}", tz=ZONE)


def between(series, start, end):
    return series[(series.index >= at(start)) & (series.index < at(end))]


def held(series, other, max_age=None):
    return series.reindex(other.index, method="ffill", tolerance=max_age)


def each_second(series, start, end, max_age=None):
    return held(series, pd.Series(0, pd.date_range(at(start), at(end), freq="s", inclusive="left")), max_age)


def total_by(tag, compute):
    return pd.Series([compute(m) for m in MACHINES], [getattr(m, tag) for m in MACHINES]).groupby(level=0).sum()


def episodes(condition):
    changes = condition.index[condition != condition.shift(fill_value=False)]
    return zip(changes[::2], changes[1::2], strict=True)


def cell(value):
    if isinstance(value, pd.Timestamp):
        return value.strftime("%Y-%m-%d %H:%M:%S")
    if isinstance(value, str):
        return value
    return None if pd.isna(value) else float(value)


def answers(question):
    def record(compute):
        ANSWERS[question] = [[cell(value) for value in row] for row in compute()]

    return record


@answers("What was each machine doing at a given time?")
def snapshot():
    time = at("03-25 12:00")
    return [[time, m.path, m.state.asof(time), m.batch.asof(time)] for m in MACHINES]


@answers("Which machines were too hot?")
def too_hot():
    hot = {m.path: m.temperature[m.temperature > 95] for m in MACHINES}
    return [[path, values.max(), len(values)] for path, values in hot.items() if len(values)]


@answers("When was the highest temperature?")
def highest():
    values = PLANT["oven2"].temperature
    return [[values.idxmax(), values.max()]]


@answers("What is the mean power while running?")
def running_power():
    return [[PRESS.power[held(PRESS.state, PRESS.power) == "running"].mean()]]


@answers("Which machines draw most power while an oven is hot?")
def power_while_hot():
    temperature = PLANT["oven2"].temperature
    return pd.Series({m.path: m.power[held(temperature, m.power) > 95].mean() for m in MACHINES}).nlargest(2).items()


@answers("How does the largest load compare with the fleet?")
def largest_load():
    means = pd.Series({m.path: m.power.mean() for m in MACHINES})
    return [[means.idxmax(), means.max() / means.sum(), means.max() - means.mean()]]


@answers("What is the product of two sensors?")
def product():
    kva = held(PRESS.volts, PRESS.amps, "10min") * PRESS.amps / 1000
    return kva[at("03-25 12:00"):].dropna().head(3).items()


@answers("What is the hourly mean of a value that is sent on change?")
def hourly_pressure():
    weighted = each_second(PRESS.pressure, "03-25 05:00", "03-25 10:00").resample("h").mean()
    plain = PRESS.pressure.resample("h").mean()
    return [[time, value, plain[time]] for time, value in weighted.items()]


@answers("Which machines stopped reporting?")
def silent():
    hours = {m.path: each_second(m.power, "03-26", "03-27", "119s").isna().sum() / 3600 for m in MACHINES}
    return [row for row in hours.items() if row[1] > 0]


@answers("How much energy was used each day?")
def daily_energy():
    return between(PRESS.energy, *WEEK).resample("D").sum().items()


@answers("Which meter readings were ignored?")
def ignored():
    return [[time, m.path, m.kwh[time], defect] for m in MACHINES for time, defect in m.defects.items()]


@answers("How much energy did each shift use?")
def shifts():
    starts = ["03-29 14:00", "03-29 22:00", "03-30 06:00", "03-30 14:00"]
    kwh = PLANT["oven1"].kwh
    return [
        [at(start), between(PLANT["oven1"].energy, start, end).sum(), each_second(kwh, start, end).count() / 3600]
        for start, end in zip(starts, starts[1:])
    ]


@answers("How much energy did each batch use?")
def batches():
    energy = between(PRESS.energy, "03-25", "03-26")
    return energy.groupby(held(PRESS.batch, energy)).sum().items()


@answers("How much energy was used without producing?")
def standby():
    return total_by("vendor", lambda m: m.energy[held(m.state, m.energy).isin(["idle", "fault", "off"])].sum()).items()


@answers("How many parts were made, and with how much energy each?")
def parts():
    frame = pd.DataFrame({"made": PRESS.parts.diff() % 65536, "kwh": PRESS.energy})
    weeks = frame.groupby(frame.index.isocalendar().week)
    return [[week.index[0].normalize(), week.made.sum(), 1000 * week.kwh.sum() / week.made.sum()] for _, week in weeks]


@answers("How does each day compare with the week before?")
def week_before():
    days = PRESS.energy.resample("D").sum()
    return between(pd.concat([days, days.shift(7)], axis=1), "03-31", "04-03").itertuples()


@answers("What was the plant's peak demand?")
def peak_demand():
    energy = pd.concat(between(m.energy, "03-31", "04-07") for m in MACHINES)
    return [[energy.resample("15min").sum().max() * 4]]


@answers("How long was a machine in each state?")
def state_hours():
    return (each_second(PRESS.state, *WEEK).value_counts().sort_index() / 3600).items()


@answers("What was the availability during working hours?")
def availability():
    time = each_second(PRESS.state, "03-17", "04-07").index
    working = pd.Series(0, time[(time.dayofweek < 5) & (time.hour >= 6) & (time.hour < 22)])
    running = total_by("line", lambda m: held(m.state == "running", working).sum())
    return (100 * running / total_by("line", lambda m: held(m.state, working).count())).items()


@answers("Which faults took longest?")
def longest_faults():
    faults = episodes(each_second(PRESS.state == "fault", *WEEK))
    rows = [[start, end, (end - start).total_seconds() / 60] for start, end in faults]
    return sorted(rows, key=lambda row: -row[2])[:3]


@answers("When was a limit exceeded for more than ten minutes?")
def excursions():
    return [
        [start, m.path, end, m.temperature[start:end].max()]
        for m in MACHINES
        for start, end in episodes(m.temperature > 90)
        if (end - start).total_seconds() > 600
    ]


@answers("What did the energy cost with a day and a night tariff?")
def cost():
    energy = between(PRESS.energy, *WEEK)
    return [[sum(kwh * (0.30 if 6 <= time.hour < 22 else 0.18) for time, kwh in energy.items())]]


@answers("What are the mean time between failures and the mean time to repair?")
def reliability():
    seconds = each_second(PRESS.state, *WEEK).value_counts()
    faults = (between(PRESS.state, *WEEK) == "fault").sum()
    return [[seconds["running"] / 3600 / faults, seconds["fault"] / 60 / faults]]


@answers("What was the overall equipment effectiveness (OEE)?")
def effectiveness():
    seconds = each_second(PRESS.state, *WEEK).value_counts()
    planned = seconds.drop("off").sum()
    ideal = between(PRESS.parts.diff() % 65536, *WEEK).sum() * 60 / 14
    return [[seconds["running"] / planned, ideal / seconds["running"], ideal / planned]]


@answers("When did a machine first start and last stop each day?")
def working_day():
    runs = pd.DataFrame(episodes(each_second(PRESS.state == "running", "03-24", "03-26")), columns=["start", "end"])
    return [[day, rows.start.min(), rows.end.max()] for day, rows in runs.groupby(runs.start.dt.normalize())]


@answers("What is the mean power of the machines in each hall?")
def power_by_hall():
    return [["north", pd.concat([PRESS.power, PLANT["press2"].power]).mean()], ["south", PLANT["oven1"].power.mean()]]


@answers("What did the energy cost at changing prices?")
def cost_by_price():
    periods = {0.25: ("03-24", "03-25 13:00"), 0.31: ("03-25 13:00", "03-31")}
    return [[price, price * between(PRESS.energy, *period).sum()] for price, period in periods.items()]


json.dump(ANSWERS, sys.stdout)
