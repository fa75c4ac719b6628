package main

import (
	"fmt"
	"strings"

	"github.com/apache/iotdb-client-go/client"
	"github.com/apache/iotdb-client-go/rpc"
)

type (
	Config  = client.Config
	Session = client.Session
	DataSet = client.SessionDataSet
	Tablet  = client.Tablet
	Schema  = client.MeasurementSchema

	DataType    = client.TSDataType
	Encoding    = client.TSEncoding
	Compression = client.TSCompressionType
)

const (
	BOOLEAN = client.BOOLEAN
	INT32   = client.INT32
	INT64   = client.INT64
	FLOAT   = client.FLOAT
	DOUBLE  = client.DOUBLE
	TEXT    = client.TEXT

	PLAIN  = client.PLAIN
	RLE    = client.RLE
	SNAPPY = client.SNAPPY
)

// This client does not send its release, so servers treat it as 0.12.
const namesRelease = false

var newSession = client.NewSession

var typeNames = map[DataType]string{
	BOOLEAN: "BOOLEAN", INT32: "INT32", INT64: "INT64", FLOAT: "FLOAT", DOUBLE: "DOUBLE", TEXT: "TEXT",
}

// done turns a call's result into an error, because this release leaves the status check to the caller.
func done(status *rpc.TSStatus, err error) error {
	if err != nil || status == nil {
		return err
	}
	return client.VerifySuccess(status)
}

// execute runs a batch of one statement, because this release's single-statement call returns no status.
func execute(session *Session, sql string) error {
	return done(session.ExecuteBatchStatement([]string{sql}))
}

var newTablet = client.NewTablet

// headOf returns the column names with their types.
func headOf(data *DataSet) string {
	var cells []string
	if !data.IsIgnoreTimeStamp() {
		cells = append(cells, "Time:INT64")
	}
	for i, name := range data.GetColumnNames() {
		cells = append(cells, fmt.Sprintf("%s:%s", name, typeNames[data.GetColumnDataType(i)]))
	}
	return strings.Join(cells, " | ")
}

// rowOf returns the time, if the result has times, and the values.
func rowOf(data *DataSet) ([]any, error) {
	record, err := data.GetRowRecord()
	if err != nil {
		return nil, err
	}
	var row []any
	if !data.IsIgnoreTimeStamp() {
		row = append(row, record.GetTimestamp())
	}
	for _, field := range record.GetFields() {
		row = append(row, field.GetValue())
	}
	return row, nil
}

// checkRelease checks the calls that differ in later releases.
func checkRelease(session *Session, _, group string, steps *Steps) {
	device := group + ".statement"
	steps.passes("execute a statement", update(session, fmt.Sprintf("INSERT INTO %s(time, s) VALUES (1, 2)", device)))
	steps.same("read what the statement wrote", "1 | 2.0", rows(session, "SELECT s FROM "+device))
}

// update recovers from the client's panic on a response without a query ID, and returns it as an error.
func update(session *Session, sql string) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("panic: %v", cause)
		}
	}()
	_, err = session.ExecuteUpdateStatement(sql)
	return err
}

// openCluster connects to the first node that responds, and keeps the others for failover.
func openCluster(addresses []string) (*Session, error) {
	config := client.ClusterConfig{NodeUrls: addresses, UserName: accountUser, Password: accountPassword}
	session := client.NewClusterSession(&config)
	return &session, session.OpenCluster(false)
}
