package main

import (
	"fmt"
	"strings"

	"github.com/apache/iotdb-client-go/v2/client"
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

const namesRelease = true

var newSession = client.NewSession

// done returns a call's error. This release checks the status itself.
func done(err error) error {
	return err
}

func execute(session *Session, sql string) error {
	return session.ExecuteNonQueryStatement(sql)
}

func newTablet(device string, schemas []*Schema, rows int) (*Tablet, error) {
	tablet, err := client.NewTablet(device, schemas, rows)
	if err == nil {
		tablet.RowSize = rows
	}
	return tablet, err
}

// headOf returns the column names with their types.
func headOf(data *DataSet) string {
	types := data.GetColumnTypes()
	var cells []string
	for i, name := range data.GetColumnNames() {
		cells = append(cells, fmt.Sprintf("%s:%s", name, types[i]))
	}
	return strings.Join(cells, " | ")
}

// rowOf returns the time, if the result has times, and the values.
func rowOf(data *DataSet) ([]any, error) {
	names := data.GetColumnNames()
	row := make([]any, len(names))
	for i, name := range names {
		var err error
		if name == client.TimestampColumnName {
			row[i], err = data.GetLongByIndex(int32(i + 1))
		} else {
			row[i], err = data.GetObjectByIndex(int32(i + 1))
		}
		if err != nil {
			return nil, err
		}
	}
	return row, nil
}

// openCluster connects to the first node that responds, and keeps the others for failover.
func openCluster(addresses []string) (*Session, error) {
	config := client.ClusterConfig{NodeUrls: addresses, UserName: accountUser, Password: accountPassword}
	session, err := client.NewClusterSession(&config)
	if err != nil {
		return nil, err
	}
	return &session, session.OpenCluster(false)
}
