package databases

import (
	"testing"

	"github.com/assignkit/assignkit/callbacks/sqlstate"
	"github.com/assignkit/assignkit/consumer"
)

func TestReusedMessagesAreStoredOnce(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *database) {
		db.createResults(t)
		m := db.store(t, sqlstate.Config{}).Member()
		cfg := config(t, cluster(t, "orders"), m, "orders")
		cfg.ReuseMessages = true
		cfg.Batch = consumer.BatchLimits{MaxRecords: 30}

		run(t, db, cfg, inserting(m), 200)

		db.wantEachOnce(t, 200)
	})
}
