package recovery

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/internal/command/remoterestore"
	"github.com/sttts/elastic-etcd/internal/ops/rolloutexec"
	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// TestRecords deletes and restores each row of the table of records, and expects the fate that the row states. A record
// that is written again comes from its real writer. One that is only lost, copied, kept or dropped may be a placeholder.
func TestRecords(t *testing.T) {
	c := newRecordsCluster(t)
	c.deleteDuringRollout()

	c.Hosts[2].Stop() // for a down-since record
	c.deleteWithoutTimeline()
	c.deleteEverything()
	c.restoreEverything()
	c.deleteOffer()

	for _, r := range storedRows() {
		if !c.deletionChecked[r] {
			t.Errorf("the deletion of %s is not covered: run its writer in this test", r)
		}
	}
}

func storedRows() []*records.Record {
	return slices.DeleteFunc(records.All(), func(r *records.Record) bool { return r.Place == records.NotStored })
}

func rowsWith(fates ...records.Deletion) []*records.Record {
	return slices.DeleteFunc(storedRows(), func(r *records.Record) bool { return !slices.Contains(fates, r.Deletion) })
}

// await calls write, which may be nil, until each of the rows has a record.
func (c *recordsCluster) await(rows []*records.Record, write func()) {
	c.Helper()
	c.Lab.WaitFor("records to be written", func(context.Context) error {
		if write != nil {
			write()
		}

		found := c.read()
		missing := filter.Drop(rows, func(r *records.Record) bool { return len(found[r]) > 0 })
		if len(missing) > 0 {
			return fmt.Errorf("%s are missing", missing)
		}
		return nil
	})
}

// wantBackByWriter needs the record's writer to be running.
func (c *recordsCluster) wantBackByWriter(r *records.Record) {
	c.Helper()
	rows := []*records.Record{r}
	c.await(rows, nil)
	c.delete(rows)
	c.await(rows, nil)

	if r.Deletion != records.BackByWriter {
		c.Errorf("the writer of %s has written it again, but its row says: %s", r, r.Deletion)
	}
	c.deletionChecked[r] = true
}

func (c *recordsCluster) deleteDuringRollout() {
	session, err := rolloutexec.Begin(c.Context(), c.outsider, rolloutexec.Options{Title: "restart --all", Outsider: "test"})
	c.must(err)
	var participants []*cluster.Running
	for _, h := range c.Hosts {
		participants = append(participants, c.start(h, "maintain"))
	}

	_ = session.CheckAll(c.Context(), rollout.Task{Verb: rollout.Restart}) // each host reports that it has no unit to restart

	c.wantBackByWriter(records.OrderReport)
	c.wantBackByWriter(records.Order)

	session.End(c.Context(), nil)
	for _, p := range participants {
		p.Wait()
	}
}

// deleteWithoutTimeline: an operator can delete a copied key on purpose.
func (c *recordsCluster) deleteWithoutTimeline() {
	rows := rowsWith(records.BackWithTimeline)
	c.putPlaceholders(rows)
	c.await(rowsWith(records.BackByMaintain), c.maintain)

	c.delete(rows)
	c.maintain()

	after := c.read()
	for _, r := range rows {
		if len(after[r]) > 0 {
			c.Errorf("%s is back, although the timeline was not deleted", r)
		}
	}
}

func (c *recordsCluster) deleteEverything() {
	c.Want(c.start(c.Hosts[0], "resize", "3").Wait(), 0)
	c.putPlaceholders(rowsWith(records.BackWithTimeline))
	c.await(rowsWith(records.BackBySnapshot), c.saveSnapshots) // also starts the timeline that a new recovery marker needs
	c.putPlaceholders(rowsWith(records.Lost))
	c.maintain()                              // may copy them
	c.putPlaceholders(rowsWith(records.Lost)) // maintain deletes what is outdated
	before := c.read()

	c.delete(storedRows())
	c.await(rowsWith(records.BackByMaintain, records.BackWithTimeline), c.maintain)
	maintained := c.read()
	c.await(rowsWith(records.BackBySnapshot), c.saveSnapshots)
	saved := c.read()

	for _, r := range rowsWith(records.Lost, records.BackByMaintain, records.BackWithTimeline, records.BackBySnapshot) {
		for name, value := range before[r] {
			_, isBack := maintained[r][name]
			isForMaintain := r.Deletion == records.BackByMaintain || r.Deletion == records.BackWithTimeline
			switch {
			case isBack && !isForMaintain:
				c.Errorf("maintain has written %s again, but its row says: %s", name, r.Deletion)
			case r.Deletion == records.BackWithTimeline && maintained[r][name] != value:
				c.Errorf("%s after its deletion = %q, want %q", name, maintained[r][name], value)
			case r.Deletion == records.Lost && saved[r][name] == value:
				c.Errorf("a snapshot has written %s again, but its row says: %s", name, r.Deletion)
			}
			c.deletionChecked[r] = true
		}
	}
}

func (c *recordsCluster) restoreEverything() {
	c.putPlaceholders(storedRows())
	before := c.read()
	file := c.saveWithoutUpload()

	c.restore(file)

	after := c.read()
	isOfRestore := func(name, _ string) bool { return before[records.Commands][name] == "" }
	maps.DeleteFunc(after[records.Commands], isOfRestore) // a restore adds itself to the commands
	for _, r := range storedRows() {
		got := records.Renewed
		switch {
		case len(after[r]) == 0:
			got = records.Dropped
		case maps.Equal(before[r], after[r]):
			got = records.Kept
		}
		if got != r.Restore {
			c.Errorf("in a restore, %s %s, but its row says that it %s", r, got, r.Restore)
		}
	}
}

// deleteOffer ends the cluster, because only then does a host offer to restore it.
func (c *recordsCluster) deleteOffer() {
	c.Hosts[0].Kill()
	c.etcd = nil
	c.delete([]*records.Record{records.Heartbeat, records.RestoreOffer, records.RestoreRequest})

	mailbox, err := remoterestore.OpenMailbox(c.outsider.Settings())
	c.must(err)
	offering := remoterestore.Offering{Host: c.outsider, Mailbox: mailbox, Unit: noUnit{}}
	var running sync.WaitGroup
	running.Go(func() { offering.Run(c.Context()) })
	c.Cleanup(running.Wait)

	c.wantBackByWriter(records.RestoreOffer)
}

type noUnit struct{}

func (noUnit) Stop(context.Context) error   { return nil }
func (noUnit) Resume(context.Context) error { return nil }
