package main

import (
	"fmt"
	"strings"
)

var (
	names  = []string{"b", "i", "l", "f", "d", "t"}
	types  = []DataType{BOOLEAN, INT32, INT64, FLOAT, DOUBLE, TEXT}
	first  = []any{true, int32(-7), int64(9007199254740993), float32(1.5), -2.25, "Grüße, 世界"}
	second = []any{false, int32(2147483647), int64(-1), float32(0), 1024.5, ""}
)

const (
	firstText  = "true | -7 | 9007199254740993 | 1.5 | -2.25 | Grüße, 世界"
	secondText = "false | 2147483647 | -1 | 0.0 | 1024.5 | "
)

// Inserts checks the write methods that all client releases have. Each check writes its own devices and reads them
// back.
type Inserts struct {
	session *Session
	group   string
	steps   *Steps
}

func (inserts Inserts) run() {
	inserts.series()
	inserts.properties()
	for _, isAligned := range []bool{false, true} {
		inserts.records(isAligned)
		inserts.tablets(isAligned)
	}
	inserts.statements()
}

func (inserts Inserts) holds(name, device, expected string) {
	inserts.steps.same("read "+name, expected, rows(inserts.session, "SELECT b, i, l, f, d, t FROM "+device))
}

func (inserts Inserts) series() {
	session, steps := inserts.session, inserts.steps
	made, aligned := inserts.group+".made", inserts.group+".aligned"
	steps.passes("create a series", done(session.CreateTimeseries(made+".one", INT32, RLE, SNAPPY, nil, nil)))
	paths := []string{made + ".two", made + ".three"}
	encodings, compressions := []Encoding{PLAIN, PLAIN}, []Compression{SNAPPY, SNAPPY}
	steps.passes("create several series",
		done(session.CreateMultiTimeseries(paths, []DataType{DOUBLE, TEXT}, encodings, compressions)))
	steps.passes("create aligned series", done(session.CreateAlignedTimeseries(
		aligned, []string{"x", "y"}, []DataType{INT32, DOUBLE}, encodings, compressions, nil)))
	steps.same("the aligned series exist", "2", rows(session, fmt.Sprintf("COUNT TIMESERIES %s.*", aligned)))
}

func (inserts Inserts) properties() {
	session, steps := inserts.session, inserts.steps
	device, aligned := inserts.group+".labelled", inserts.group+".aliased"
	tags := map[string]string{"unit": "C"}
	steps.passes("create a series with tags", done(session.CreateTimeseries(device+".s", INT32, RLE, SNAPPY, nil, tags)))
	shows := func(sql, part string) string { return fmt.Sprint(strings.Contains(rows(session, sql), part)) }
	steps.same("show its tags", "true", shows("SHOW TIMESERIES "+device+".s", `{"unit":"C"}`))
	steps.passes("create an aligned series with an alias", done(session.CreateAlignedTimeseries(
		aligned, []string{"s"}, []DataType{INT32}, []Encoding{PLAIN}, []Compression{SNAPPY}, []string{"heat"})))
	steps.passes("insert by an alias",
		done(session.InsertAlignedRecord(aligned, []string{"heat"}, []DataType{INT32}, []any{int32(7)}, 1)))
	steps.same("read what was inserted by an alias", "1 | 7", rows(session, "SELECT s FROM "+aligned))
	if namesRelease {
		steps.same("show that it is aligned", "true", shows("SHOW DEVICES "+aligned, "| true"))
	}
}

func (inserts Inserts) records(isAligned bool) {
	session, steps := inserts.session, inserts.steps
	kind, prefix := kindOf(isAligned, inserts.group)
	one, two, many := prefix+"record1", prefix+"record2", prefix+"rows"
	insertRecord := either(isAligned, session.InsertAlignedRecord, session.InsertRecord)
	steps.passes("insert one "+kind+"record", done(insertRecord(one, names, types, first, 1)))
	inserts.holds("one "+kind+"record", one, "1 | "+firstText)
	allNames, allTypes := [][]string{names, names}, [][]DataType{types, types}
	insertRecords := either(isAligned, session.InsertAlignedRecords, session.InsertRecords)
	steps.passes("insert "+kind+"records of several devices",
		done(insertRecords([]string{one, two}, allNames, allTypes, [][]any{first, second}, []int64{2, 3})))
	inserts.holds(kind+"records of the first device", one, "1 | "+firstText+"\n2 | "+firstText)
	inserts.holds(kind+"records of the second device", two, "3 | "+secondText)
	insertRows := either(isAligned, session.InsertAlignedRecordsOfOneDevice, session.InsertRecordsOfOneDevice)
	steps.passes("insert "+kind+"records of one device",
		done(insertRows(many, []int64{20, 10}, allNames, allTypes, [][]any{second, first}, false)))
	inserts.holds(kind+"records of one device", many, "10 | "+firstText+"\n20 | "+secondText)
}

func (inserts Inserts) tablets(isAligned bool) {
	session, steps := inserts.session, inserts.steps
	kind, prefix := kindOf(isAligned, inserts.group)
	one, two := prefix+"tablet1", prefix+"tablet2"
	insertTablet := either(isAligned, session.InsertAlignedTablet, session.InsertTablet)
	steps.passes("insert one "+kind+"tablet", done(insertTablet(tabletOf(one, second, first), false)))
	inserts.holds("one "+kind+"tablet", one, "1 | "+secondText+"\n2 | "+firstText)
	insertTablets := either(isAligned, session.InsertAlignedTablets, session.InsertTablets)
	tablets := []*Tablet{tabletOf(one, first, second), tabletOf(two, second, first)}
	steps.passes("insert several "+kind+"tablets", done(insertTablets(tablets, false)))
	inserts.holds(kind+"tablets over older rows", one, "1 | "+firstText+"\n2 | "+secondText)
	inserts.holds(kind+"tablets of a new device", two, "1 | "+secondText+"\n2 | "+firstText)
}

// statements writes text and SQL. The values take the types of the series.
func (inserts Inserts) statements() {
	session, steps, made := inserts.session, inserts.steps, inserts.group+".made"
	steps.passes("insert a string record",
		done(session.InsertStringRecord(made, []string{"one", "three"}, []string{"12", "word"}, 1)))
	steps.passes("insert a batch of statements", done(session.ExecuteBatchStatement([]string{
		fmt.Sprintf("INSERT INTO %s(time, two) VALUES (2, 2.5)", made),
		fmt.Sprintf("INSERT INTO %s(time, one, three) VALUES (3, 13, 'more')", made),
	})))
	steps.same("values take the types of the series", "1 | 12 | null | word\n2 | null | 2.5 | null\n3 | 13 | null | more",
		rows(session, "SELECT one, two, three FROM "+made))
}

func kindOf(isAligned bool, group string) (kind, prefix string) {
	if isAligned {
		return "aligned ", group + ".a"
	}
	return "", group + "."
}

func either[F any](isFirst bool, one, other F) F {
	if isFirst {
		return one
	}
	return other
}

// tabletOf builds a tablet with the times 1, 2 and so on. Values may be nil since release 1.0.
func tabletOf(device string, rows ...[]any) *Tablet {
	schemas := make([]*Schema, len(names))
	for i, name := range names {
		schemas[i] = &Schema{Measurement: name, DataType: types[i]}
	}
	return filled(device, schemas, 1, rows)
}

func filled(device string, schemas []*Schema, firstTime int64, rows [][]any) *Tablet {
	tablet, err := newTablet(device, schemas, len(rows))
	if err != nil {
		panic(err)
	}
	for row, values := range rows {
		tablet.SetTimestamp(firstTime+int64(row), row)
		for column, value := range values {
			if err := tablet.SetValueAt(value, column, row); err != nil {
				panic(err)
			}
		}
	}
	return tablet
}
