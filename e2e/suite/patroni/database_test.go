package patroni

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
)

// database is a Patroni cluster of two nodes, with a client that writes to any node that accepts it.
type database struct {
	story
	site          *site
	stale, newest *cluster.Patroni // the first primary, and the second
	stopClient    func()

	mu    sync.Mutex
	acked []string
}

func (s *site) startDatabase(scope, modules string, story story) *database {
	dynamic := fmt.Sprintf("ttl: 90, failsafe_mode: %t, synchronous_mode: %s, slots: {archive: {type: physical}}, postgresql: {use_pg_rewind: true}",
		story.failsafe, cmp.Or(story.sync, "false"))
	first := s.Lab.StartPatroniNode(cluster.PatroniNode{Scope: scope, Name: "DB-1", Modules: modules, Dynamic: dynamic}, s.hosts...)
	return &database{story: story, site: s, stale: first}
}

func (d *database) dir() string { return "/service/" + d.stale.Scope }

func (d *database) await(what string, check func(context.Context) error) {
	d.site.Helper()
	d.site.Lab.WaitFor(d.dir()+": "+what, check)
}

func (d *database) awaitTrue(p *cluster.Patroni, query string) {
	d.site.Helper()
	d.await(p.Name+": "+query, func(ctx context.Context) error {
		if got, err := p.TryQuery(ctx, query); got != "t" {
			return errors.Join(fmt.Errorf("got %q", got), err)
		}
		return nil
	})
}

// awaitLog waits until a node logs a text twice more, so that a whole cycle of Patroni has begun after the call.
func (d *database) awaitLog(p *cluster.Patroni, text string) {
	d.site.Helper()
	before := strings.Count(p.Log(), text)
	d.await(p.Name+" to log "+text, func(context.Context) error {
		if strings.Count(p.Log(), text) < before+2 {
			return errors.New("it has not")
		}
		return nil
	})
}

// awaitState returns the command that status prints in that state.
func (d *database) awaitState(state string) (command string) {
	d.site.Helper()
	d.await("status to show "+state, func(context.Context) error {
		all := d.site.elections()
		i := slices.IndexFunc(all, func(e election) bool { return e.Dir == d.dir() && e.State == state })
		if i < 0 {
			return fmt.Errorf("it shows %v", all)
		}
		command = all[i].Command
		return nil
	})
	return command
}

func (d *database) run(command string) {
	d.site.Helper()
	_, err := d.site.Lab.TryBesidePatroni(d.newest, strings.Replace(command, "FILE", d.newest.Dir()+"/patroni.yml", 1))
	d.site.must(err)
}

const (
	isPrimary   = "select not pg_is_in_recovery()"
	holdsBack   = "My wal position exceeds maximum replication lag"
	isStreaming = "select status = 'streaming' from pg_stat_wal_receiver"
)

func (d *database) addStandby() {
	d.await("the table", func(ctx context.Context) error {
		_, err := d.stale.TryQuery(ctx, "create table if not exists acked (n int)")
		return err
	})
	node := d.stale.PatroniNode
	node.Name = "DB-2"
	d.newest = d.site.Lab.StartPatroniNode(node, d.site.hosts...)
}

func (d *database) awaitStandby() {
	d.awaitTrue(d.newest, isStreaming)
	if d.sync != "" {
		d.awaitTrue(d.stale, "select sync_state in ('sync', 'quorum') from pg_stat_replication")
	}
	d.awaitLog(d.stale, "the leader with the lock") // it has updated the keys sync and failsafe
}

// beforeData is the part of the story that the restored or recovered data knows of.
func (d *database) beforeData() {
	if d.fresh {
		d.changePrimary()
	}
	if d.paused {
		d.run("patronictl -c FILE pause --wait")
	}
}

func (d *database) afterData() {
	if !d.fresh && d.paused {
		d.run("patronictl -c FILE resume --wait")
	}
	if !d.fresh {
		d.changePrimary()
	}
	if d.fate != keepRunning {
		d.site.must(d.newest.TryStop())
	}
}

func (d *database) changePrimary() {
	d.site.must(d.stale.TryStop())
	d.awaitTrue(d.newest, isPrimary)
	d.startClient()
	d.awaitRow(func() {})
	if d.fate == keepRunning {
		d.site.Lab.StartPatroniAgain(d.stale)
		d.awaitTrue(d.stale, isStreaming)
		d.awaitLog(d.newest, "the leader with the lock")
	}
}

func (d *database) startClient() {
	ctx, cancel := context.WithCancel(d.site.Context())
	var running sync.WaitGroup
	d.stopClient = func() { cancel(); running.Wait() }
	d.site.Cleanup(d.stopClient)
	rows := 0
	insert := func(p *cluster.Patroni) bool {
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		rows++
		_, err := p.TryQuery(ctx, fmt.Sprintf("insert into acked values (%d)", rows))
		if err == nil {
			d.mu.Lock()
			defer d.mu.Unlock()
			d.acked = append(d.acked, strconv.Itoa(rows))
		}
		return err == nil
	}

	running.Go(func() {
		for tick := time.Tick(500 * time.Millisecond); ctx.Err() == nil; <-tick {
			if onStale, onNewest := insert(d.stale), insert(d.newest); onStale && onNewest {
				d.site.Errorf("%s has two primaries", d.dir())
			}
		}
	})
}

func (d *database) rows() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.acked)
}

func (d *database) awaitRow(meanwhile func()) {
	d.site.Helper()
	before := len(d.rows())
	d.await("another acknowledged row", func(context.Context) error {
		if len(d.rows()) > before {
			return nil
		}
		meanwhile()
		return errors.New("no node accepts one")
	})
}

func (d *database) noticeOutage() {
	switch {
	case d.fate != keepRunning:
	case d.failsafe || d.paused:
		d.awaitLog(d.newest, "Error communicating with DCS")
	default:
		d.awaitTrue(d.newest, "select pg_is_in_recovery()")
	}
}

// outlastAlarm lets a running node read etcd while that rejects writes, and after etcd has tried to revoke an expired lease.
func (d *database) outlastAlarm() {
	if d.fate != keepRunning {
		return
	}
	d.site.awaitExpiredLease()
	d.awaitLog(d.newest, "Error communicating with DCS")
}

func (d *database) bootOrder() (first, second *cluster.Patroni) {
	if d.fate == newestFirst || d.fate == oneIsGone {
		return d.newest, d.stale
	}
	return d.stale, d.newest
}

func (d *database) bootFirst() {
	if first, _ := d.bootOrder(); d.fate != keepRunning {
		d.site.Lab.StartPatroniAgain(first)
	}
}

// bootSecond first gives the other node every chance to be promoted.
func (d *database) bootSecond() {
	if d.fate == keepRunning {
		return
	}

	first, second := d.bootOrder()
	if d.paused {
		d.awaitLog(first, "PAUSE: postgres is not running")
		d.run(d.awaitState("paused"))
	}

	d.awaitLog(first, holdsBack)
	d.site.maintain()
	command := d.awaitState("nodes-missing")
	switch d.fate {
	case oneIsGone:
		d.run(command)
	case tagged:
		second.Tags = "nofailover: true"
		d.site.Lab.StartPatroniAgain(second)
		d.awaitState("nofailover")
		d.site.must(second.TryStop())
		second.Tags = ""
		d.site.Lab.StartPatroniAgain(second)
	case slow:
		d.site.Lab.StartPatroniAgain(second)
		d.awaitState("settling")
		d.awaitLog(second, holdsBack)
		d.site.must(second.TryFreeze())
		d.site.maintain()
		d.awaitState("released")
		d.awaitLog(first, holdsBack)
		d.site.must(second.TryThaw())
	default:
		d.site.Lab.StartPatroniAgain(second)
	}
}

func (d *database) awaitPrimary() {
	d.awaitRow(d.site.maintain)
	d.await("the leader key", func(ctx context.Context) error {
		if leader := d.site.value(ctx, d.dir()+"/leader"); !strings.HasPrefix(leader, "DB-") {
			d.site.maintain()
			return fmt.Errorf("it is %q", leader)
		}
		return nil
	})
}

func (d *database) check() {
	s := d.site
	primary, standby := d.newest, d.stale
	if s.value(s.Context(), d.dir()+"/leader") == standby.Name { // it may win if it kept replicating
		primary, standby = standby, primary
	}

	if mustStay := d.fate == keepRunning && d.failsafe; mustStay && strings.Contains(d.newest.Log(), "Demoting self") {
		s.Errorf("%s: the primary was demoted", d.dir())
	}

	if d.fate != oneIsGone {
		d.awaitTrue(standby, isStreaming)
	}

	d.awaitTrue(primary, "select count(*) = 1 from pg_replication_slots where slot_name = 'archive'")
	d.awaitRow(func() {})
	d.stopClient()
	found, err := primary.TryQuery(s.Context(), "select n from acked")
	s.must(err)
	if lost := slices.DeleteFunc(d.rows(), func(n string) bool { return slices.Contains(strings.Fields(found), n) }); len(lost) > 0 {
		s.Errorf("%s: the primary %s lacks the rows %v", d.dir(), primary.Name, lost)
	}

	if config := s.value(s.Context(), d.dir()+"/config"); d.paused && d.fate == keepRunning && !strings.Contains(config, `"pause":true`) {
		s.Errorf("%s is no longer paused: %s", d.dir(), config)
	}

	s.Logf("%+v: %d acknowledged rows, and the primary is %s", d.story, len(d.rows()), primary.Name)
}
