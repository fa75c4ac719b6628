package main

import (
	"errors"
	"fmt"
)

// checkDeletes also reads without SQL.
func checkDeletes(session *Session, group string, steps *Steps) {
	device := group + ".deletes"
	a, b := device+".a", device+".b"
	raw := func() string { return rowsOf(session.ExecuteRawDataQuery([]string{a, b}, 0, 9)) }
	var inserted error
	for time := int64(1); time <= 5; time++ {
		inserted = errors.Join(inserted,
			done(session.InsertRecord(device, []string{"a", "b"}, []DataType{INT64, INT64}, []any{time, 10 * time}, time)))
	}
	steps.passes("insert five rows", inserted)
	steps.same("raw data of a range", "2 | 2 | 20\n3 | 3 | 30",
		rowsOf(session.ExecuteRawDataQuery([]string{a, b}, 2, 4)))
	steps.passes("delete a range of two series", done(session.DeleteData([]string{a, b}, 3, 4)))
	steps.same("the range is gone", "1 | 1 | 10\n2 | 2 | 20\n5 | 5 | 50", raw())
	steps.passes("delete points of one series", done(session.DeleteData([]string{a}, 0, 1)))
	steps.same("the points are gone", "1 | null | 10\n2 | 2 | 20\n5 | 5 | 50", raw())
	steps.passes("delete a series", done(session.DeleteTimeseries([]string{a})))
	steps.same("the other series stays", "1 | 10\n2 | 20\n5 | 50", rows(session, "SELECT * FROM "+device))
}

// checkErrors expects errors that name the mistake, and a session that stays usable.
func checkErrors(session *Session, address, group string, steps *Steps) {
	made := group + ".made"
	steps.fails("wrong password", "log in failed", queryWithPassword(address, "wrong"))
	_, err := session.ExecuteQueryStatement("SELECT FROM WHERE", nil)
	steps.fails("bad SQL", "line 1:", err)
	steps.fails("bad SQL without an answer", "line 1:", execute(session, "INSERT INTO"))
	steps.fails("delete a series that does not exist", group+".no.such",
		done(session.DeleteTimeseries([]string{group + ".no.such"})))
	steps.fails("create a series twice", "exist",
		done(session.CreateTimeseries(made+".one", INT32, RLE, SNAPPY, nil, nil)))
	steps.fails("text for a number", "one",
		done(session.InsertRecord(made, []string{"one"}, []DataType{TEXT}, []any{"word"}, 4)))
	steps.same("the session goes on", "13", rows(session, "SELECT last_value(one) FROM "+made))
}

// queryWithPassword runs a query, because the client ignores the response to the login.
func queryWithPassword(address, password string) error {
	session, err := open(address, password, "UTC")
	if err != nil {
		return err
	}
	_, err = session.ExecuteQueryStatement("SHOW TIMESERIES", nil)
	return err
}

// checkZones checks that dates without an offset are in the session's time zone.
func checkZones(session *Session, address, group string, steps *Steps) {
	device := group + ".zones"
	steps.passes("set a time zone", done(session.SetTimeZone("Asia/Tokyo")))
	zone, err := session.GetTimeZone()
	steps.passes("ask for the time zone", err)
	steps.same("get the time zone", "Asia/Tokyo", zone)
	steps.passes("insert at a date",
		execute(session, fmt.Sprintf("INSERT INTO %s(time, s) VALUES (2020-01-01 09:00:00, 1)", device)))
	steps.same("a date in the time zone", "1577836800000 | 1.0", rows(session, "SELECT s FROM "+device))
	other, err := open(address, accountPassword, "America/New_York")
	steps.passes("open a session in another zone", err)
	steps.same("a date in another zone", "1577836800000 | 1.0",
		rows(other, fmt.Sprintf("SELECT s FROM %s WHERE time = 2019-12-31T19:00:00", device)))
	steps.passes("close the other session", done(other.Close()))
}

// checkPages writes a million rows by tablets, and reads them page by page.
func checkPages(session *Session, group string, steps *Steps) {
	const tablets, tabletRows = 100, 10_000
	device := group + ".many"
	var written error
	for i := range tablets {
		tablet := numbers(device, int64(i*tabletRows), tabletRows)
		written = errors.Join(written, done(session.InsertTablet(tablet, true)))
	}
	steps.passes("write a million rows", written)
	data, err := session.ExecuteQueryStatement("SELECT n FROM "+device, nil)
	steps.passes("ask for a million rows", err)
	if err != nil {
		return
	}
	var count, inOrder, sum int64
	err = read(data, func(row []any) {
		if row[0] == count {
			inOrder++
		}
		sum += row[1].(int64)
		count++
	})
	steps.passes("read to the end", err)
	steps.same("read a million rows", "1000000 rows, 1000000 in order, sum 499999500000",
		fmt.Sprintf("%d rows, %d in order, sum %d", count, inOrder, sum))
}

// numbers is a tablet with one column n, which holds the time of each row.
func numbers(device string, firstTime int64, rows int) *Tablet {
	values := make([][]any, rows)
	for row := range values {
		values[row] = []any{firstTime + int64(row)}
	}
	return filled(device, []*Schema{{Measurement: "n", DataType: INT64}}, firstTime, values)
}
