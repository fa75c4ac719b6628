package main

import (
	"os"
	"regexp"
	"strings"
)

var emptyLines = regexp.MustCompile(`\n\n+`)

// checkFile runs a file's SQL statements and checks their results. test/compat/README.md describes the format.
func checkFile(file, group string, session *Session, steps *Steps) {
	content, err := os.ReadFile(file)
	if err != nil {
		panic(err)
	}
	text := strings.TrimSpace(strings.ReplaceAll(string(content), "$SG", group))
	for _, block := range emptyLines.Split(text, -1) {
		lines := strings.Split(block, "\n")
		name, sql, answer := lines[0][2:], lines[1], strings.Join(lines[2:], "\n")
		got, err := run(session, sql)
		if word, isError := strings.CutPrefix(answer, "! "); isError {
			steps.fails(name, word, err)
		} else if err != nil {
			steps.passes(name, err)
		} else {
			steps.same(name, answer, strings.Join(got, "\n"))
		}
	}
}
