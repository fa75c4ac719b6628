package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/apache/iotdb-client-go/v2/client"
	"github.com/apache/iotdb-client-go/v2/common"
)

// checkRelease checks the features that were added after 0.13.
func checkRelease(session *Session, address, group string, steps *Steps) {
	checkNulls(session, group, steps)
	checkQueries(session, group, steps)
	checkTypes(session, group, steps)
	checkPool(address, group, steps)
}

func checkNulls(session *Session, group string, steps *Steps) {
	gaps := [][]any{{nil, int32(5), nil, nil, 0.5, nil}, {true, nil, int64(6), float32(2.5), nil, "x"}}
	const text = "1 | null | 5 | null | null | 0.5 | null\n2 | true | null | 6 | 2.5 | null | x"
	read := func(device string) string { return rows(session, "SELECT b, i, l, f, d, t FROM "+device) }
	plain, aligned := group+".gaps", group+".agaps"
	steps.passes("insert a tablet with nulls", session.InsertTablet(tabletOf(plain, gaps...), false))
	steps.same("read a tablet with nulls", text, read(plain))
	steps.passes("insert an aligned tablet with nulls", session.InsertAlignedTablet(tabletOf(aligned, gaps...), false))
	steps.same("read an aligned tablet with nulls", text, read(aligned))
}

// checkQueries reads series without SQL.
func checkQueries(session *Session, group string, steps *Steps) {
	steps.passes("ping", session.Ping(context.Background()))
	paths := []string{group + ".made.one", group + ".made.two"}
	kinds := []common.TAggregationType{common.TAggregationType_COUNT, common.TAggregationType_MAX_VALUE}
	from, to := int64(0), int64(10)
	steps.same("aggregates", "2 | 2.5", rowsOf(session.ExecuteAggregationQuery(paths, kinds, &from, &to, nil, nil)))
	device := group + ".q2"
	steps.same("last points below a path", fmt.Sprintf("50 | %s.i | 500 | INT32", device),
		rowsOf(session.ExecuteFastLastDataQueryForOnePrefixPath(strings.Split(device, "."), nil)))
}

// checkPool uses a pool with more writers than sessions.
func checkPool(address, group string, steps *Steps) {
	const sessions, writers, writerRows, patienceMs = 2, 4, 250, 60_000
	config := client.PoolConfig{NodeUrls: []string{address}, UserName: accountUser, Password: accountPassword}
	pool := client.NewSessionPool(&config, sessions, 0, patienceMs, false)
	write := func(time int64) error {
		session, err := pool.GetSession()
		if err != nil {
			return err
		}
		defer pool.PutBack(session)
		return session.InsertRecord(group+".pool", []string{"n"}, []DataType{INT64}, []any{time}, time)
	}
	var running sync.WaitGroup
	written := make([]error, writers)
	for writer := range writers {
		running.Go(func() {
			for row := range writerRows {
				written[writer] = errors.Join(written[writer], write(int64(writer*writerRows+row)))
			}
		})
	}
	running.Wait()
	steps.passes("write through a pool", errors.Join(written...))
	session, err := pool.GetSession()
	steps.passes("get a session of the pool", err)
	steps.same("a pool reads all rows", "1000", rows(&session, "SELECT count(n) FROM "+group+".pool"))
	pool.PutBack(session)
	pool.Close()
}
