package main

import "os"

// The credentials that the checks log in with.
var (
	accountUser     = fromEnvironment("COMPAT_USER")
	accountPassword = fromEnvironment("COMPAT_PASSWORD")
)

func fromEnvironment(name string) string {
	if value, isSet := os.LookupEnv(name); isSet {
		return value
	}
	return "root"
}
