package main

import (
	"errors"
	"fmt"
	"time"

	"github.com/apache/iotdb-client-go/v2/client"
)

// checkTypes writes and reads TIMESTAMP, DATE, BLOB and STRING.
func checkTypes(session *Session, group string, steps *Steps) {
	names := []string{"due", "day", "raw", "label"}
	types := []DataType{client.TIMESTAMP, client.DATE, client.BLOB, client.STRING}
	values := []any{int64(7), time.Date(2026, 12, 31, 0, 0, 0, 0, time.UTC), []byte{0xff, 0}, "a"}
	steps.passes("insert a record of the later types", session.InsertRecord(group+".trecord", names, types, values, 1))
	schemas := make([]*Schema, len(names))
	for i, name := range names {
		schemas[i] = &Schema{Measurement: name, DataType: types[i]}
	}
	tablet, err := newTablet(group+".ttablet", schemas, 1)
	if err == nil {
		tablet.SetTimestamp(1, 0)
		for i, value := range values {
			err = errors.Join(err, tablet.SetValueAt(value, i, 0))
		}
		err = errors.Join(err, session.InsertTablet(tablet, false))
	}
	steps.passes("insert a tablet of the later types", err)
	for _, name := range []string{"trecord", "ttablet"} {
		const text = "[INT64 TIMESTAMP DATE BLOB STRING] 7 2026-12-31 ff00 a"
		steps.same("read the later types of "+name, text, readTypes(session, group+"."+name))
	}
}

func readTypes(session *Session, device string) string {
	data, err := session.ExecuteQueryStatement("SELECT due, day, raw, label FROM "+device, nil)
	if err != nil {
		return messageOf(err)
	}
	if _, err := data.Next(); err != nil {
		return messageOf(err)
	}
	due, dueErr := data.GetLongByIndex(2)
	day, dayErr := data.GetDateByIndex(3)
	raw, rawErr := data.GetBlobByIndex(4)
	label, labelErr := data.GetStringByIndex(5)
	types := data.GetColumnTypes()
	if err := errors.Join(dueErr, dayErr, rawErr, labelErr, data.Close()); err != nil {
		return messageOf(err)
	}
	return fmt.Sprintf("%v %d %s %x %s", types, due, day.Format(time.DateOnly), raw.GetValues(), label)
}
