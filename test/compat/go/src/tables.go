package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// run executes a statement. It returns the lines of the table, none for a statement without a result.
func run(session *Session, sql string) ([]string, error) {
	word, _, _ := strings.Cut(sql, " ")
	if !slices.Contains([]string{"SELECT", "SHOW", "COUNT"}, word) {
		return nil, execute(session, sql)
	}
	data, err := session.ExecuteQueryStatement(sql, nil)
	if err != nil {
		return nil, err
	}
	head := headOf(data)
	lines, err := linesOf(data)
	if word == "SHOW" { // Its row order is unspecified.
		slices.Sort(lines)
	}
	return append([]string{head}, lines...), err
}

// rows returns the rows of a query, or its error.
func rows(session *Session, sql string) string {
	return rowsOf(session.ExecuteQueryStatement(sql, nil))
}

func rowsOf(data *DataSet, err error) string {
	if err != nil {
		return messageOf(err)
	}
	lines, err := linesOf(data)
	if err != nil {
		return messageOf(err)
	}
	return strings.Join(lines, "\n")
}

func linesOf(data *DataSet) ([]string, error) {
	var lines []string
	err := read(data, func(row []any) {
		cells := make([]string, len(row))
		for i, value := range row {
			cells[i] = textOf(value)
		}
		lines = append(lines, strings.Join(cells, " | "))
	})
	return lines, err
}

// read visits the rows of a result, page by page, and closes it.
func read(data *DataSet, visit func(row []any)) error {
	for {
		hasRow, err := data.Next()
		if err != nil || !hasRow {
			return errors.Join(err, data.Close())
		}
		row, err := rowOf(data)
		if err != nil {
			return errors.Join(err, data.Close())
		}
		visit(row)
	}
}

func textOf(value any) string {
	text := fmt.Sprint(value)
	switch value.(type) {
	case nil:
		return "null"
	case float32, float64:
		if !strings.Contains(text, ".") {
			return text + ".0"
		}
	}
	return text
}
