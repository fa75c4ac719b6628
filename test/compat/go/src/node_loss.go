package main

import (
	"errors"
	"os"
	"strconv"
	"syscall"
)

// checkNodeLoss writes while a node dies. The client must fail over on its own.
func checkNodeLoss(group, pid string, addresses []string, steps *Steps) {
	const rowCount, killAt = 300, 100
	device := group + ".d"
	names, types := []string{"n"}, []DataType{INT64}
	session, err := openCluster(addresses)
	if err != nil {
		panic(err)
	}
	steps.passes("set the storage group", done(session.SetStorageGroup(group)))
	var written error
	for time := range int64(rowCount) {
		if time == killAt {
			steps.passes("kill the node", kill(pid))
		}
		written = errors.Join(written, done(session.InsertRecord(device, names, types, []any{time}, time)))
	}
	steps.passes("writes go on when a node dies", written)
	steps.same("the client reads from another node", "300 | 44850.0",
		rows(session, "SELECT count(n), sum(n) FROM "+device))
	const beyondYear9999Ms = 1_000_000_000_000_000_000
	steps.fails("another node refuses a time", strconv.Itoa(beyondYear9999Ms),
		done(session.InsertRecord(device, names, types, []any{int64(1)}, beyondYear9999Ms)))
	steps.passes("delete the storage group", done(session.DeleteStorageGroup(group)))
}

func kill(pid string) error {
	number, err := strconv.Atoi(pid)
	if err != nil {
		return err
	}
	process, err := os.FindProcess(number)
	if err != nil {
		return err
	}
	return process.Signal(syscall.SIGKILL)
}
