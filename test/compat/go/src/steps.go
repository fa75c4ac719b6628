package main

import (
	"fmt"
	"os"
	"strings"
)

// Steps runs named checks, prints one line for each, and counts the failures.
type Steps struct{ failed int }

// same expects two results to be equal.
func (steps *Steps) same(name, expected, got string) {
	steps.report(name, expected, got, got == expected)
}

// passes expects no error.
func (steps *Steps) passes(name string, err error) {
	steps.same(name, "no error", messageOf(err))
}

// fails expects an error that contains the message.
func (steps *Steps) fails(name, message string, err error) {
	got := messageOf(err)
	isRight := err != nil && strings.Contains(strings.ToLower(got), strings.ToLower(message))
	steps.report(name, "an error with "+message, got, isRight)
}

func (steps *Steps) report(name, expected, got string, isRight bool) {
	line := "ok " + name
	if !isRight {
		steps.failed++
		line = fmt.Sprintf("FAILED %s: expected %s got %s", name, expected, got)
	}
	fmt.Println(strings.ReplaceAll(line, "\n", " / "))
}

// exit ends the program, after printing a line that tells the runner that all checks have run.
func (steps *Steps) exit() {
	fmt.Println("end")
	if steps.failed > 0 {
		os.Exit(1)
	}
}

func messageOf(err error) string {
	if err == nil {
		return "no error"
	}
	return "error: " + err.Error()
}
