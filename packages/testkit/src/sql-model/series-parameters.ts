import type { Dice } from "./dice.ts";
import type { Parameters } from "./series-functions.ts";

const small = (dice: Dice) => String(1 + dice.below(4));
const proportion = (dice: Dice) => dice.pick(["1", "0.5", "0.3", "0.1", "0.01"]);
const limits = (dice: Dice) => (dice.chance(0.5) ? {} : { min: small(dice), max: String(3 + dice.below(9)) });
const bestPoints = (dice: Dice) => ({ k: dice.pick(["1", "2", "5", "1000"]) });
const unit = (dice: Dice) => (dice.chance(0.5) ? {} : { unit: dice.pick(["0.5", "3", "10"]) });
const decreases = (dice: Dice) => (dice.chance(0.3) ? {} : { ignoreDecreases: dice.pick(["true", "TRUE", "false"]) });

const PARAMETERS: Readonly<Record<string, (dice: Dice) => Parameters>> = {
  derivative: unit,
  non_negative_derivative: (dice) => ({ ...unit(dice), ...decreases(dice) }),
  non_negative_difference: decreases,
  moving_average: (dice) => ({ points: dice.pick(["1", "2", "3", "7"]) }),
  lag: (dice) => (dice.chance(0.3) ? {} : { rows: small(dice) }),
  top_k: bestPoints,
  bottom_k: bestPoints,
  zero_count: limits,
  non_zero_count: limits,
  zero_duration: limits,
  non_zero_duration: limits,
  equal_size_bucket_random_sample: () => ({ proportion: "1" }),
  equal_size_bucket_agg_sample: (dice) => ({
    proportion: proportion(dice),
    type: dice.pick(["avg", "max", "min", "sum", "extreme", "variance"]),
  }),
  equal_size_bucket_m4_sample: (dice) => ({ proportion: proportion(dice) }),
  equal_size_bucket_outlier_sample: (dice) => ({
    proportion: proportion(dice),
    type: dice.pick(["avg", "stendis", "cos", "prenextdis"]),
    number: small(dice),
  }),
  m4: (dice) => {
    const size = 1 + dice.below(9);
    const step = dice.chance(0.3) ? { slidingStep: String(size + dice.below(5)) } : {};
    if (dice.chance(0.5)) return { windowSize: String(size), ...step };
    const shown = dice.chance(0.3) ? { displayWindowBegin: "-5", displayWindowEnd: "40" } : {};
    return { timeInterval: String(size), ...step, ...shown };
  },
};

/** Draws the parameters of a multi-point function, as users write them. */
export function randomParameters(dice: Dice, name: string): Parameters {
  return PARAMETERS[name]?.(dice) ?? {};
}
