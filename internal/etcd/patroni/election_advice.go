package patroni

import (
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/format"
)

// CommandIndent sets off a command among the sentences of an advice.
const CommandIndent = "  "

// Advice returns the sentences that say what to do about the election. The last one leads to the command, if there is one.
func (e Election) Advice() (sentences []string, command string) {
	const untag = "remove the tag nofailover or failover_priority, and reload Patroni"
	candidate := e.Candidate().Name
	verb := "failover --force --candidate " + shellWord(candidate)
	condition := "To promote " + format.Printable(candidate) + " now, and lose any rows that only other nodes have, "
	clusters := []Cluster{e.Cluster}
	switch {
	case e.State == Settling:
		return []string{
			"wait a minute. It takes longer while a node replays WAL, as a delayed standby does.",
			strings.TrimSpace(condition + onNode(clusters)), CommandIndent + patronictl(verb, clusters)[0],
			"Otherwise, if this host has no timer for it, run:",
		}, "elastic-etcd maintain"
	case e.State == HeldAndPaused:
		condition = "when the pause is no longer needed, "
		verb = "resume"
	case candidate == "" && (e.State == NoFailover || e.State == Diverged):
		return []string{untag}, ""
	case e.State == NoFailover:
		sentences = []string{untag + "."}
	case candidate == "" && slices.ContainsFunc(e.Nodes, Contender.isRegisteredWithData):
		return e.nodeAdvice(), ""
	case candidate == "":
		sentences = []string{"start Patroni on all nodes.",
			`If it exits with "system ID mismatch", put the ID that pg_controldata shows into the key ` + format.Printable(e.Cluster.Dir) + "/initialize."}
		condition = "Only if this cluster no longer exists, "
		verb = "remove"
	case e.State == Diverged:
		sentences = []string{"copy the rows that you need from the other nodes."}
	case e.State == Released:
		sentences = []string{"if this lasts, read Patroni's log."}
	default:
		sentences = e.nodeAdvice()
	}

	return append(sentences, strings.TrimSpace(condition+onNode(clusters))), strings.Join(patronictl(verb, clusters), "")
}

// nodeAdvice says how to get the reports that the election waits for.
func (e Election) nodeAdvice() (sentences []string) {
	if e.State == NodesUnknown || slices.ContainsFunc(e.Nodes, Contender.isUnregistered) {
		sentences = []string{"start Patroni on all nodes, and check that it can use etcd.", "If one cannot return, make sure that its PostgreSQL is down."}
	}

	if names := e.namesOf(Contender.awaitsPostgres); names != "" {
		sentences = append(sentences, "PostgreSQL is not ready on "+format.Printable(names)+". If this lasts, read its log and Patroni's there.")
	}

	if names := e.namesOf(Contender.lacksTimeline); names != "" {
		sentences = append(sentences,
			"Patroni's replication user must be able to log in locally on "+format.Printable(names)+`: see "Can not fetch local timeline" in Patroni's log.`,
			"Correct pg_hba or the password in Patroni's configuration, and reload Patroni. The role itself can be changed only after a promotion.",
			"Before you promote a node, check that no other has a higher timeline, which is the first 8 digits of the file names in pg_wal.")
	}

	return sentences
}

func (c Contender) isRegisteredWithData() bool { return !c.isUnregistered() && c.State != noData }

// awaitsPostgres reports whether the node's Patroni runs, but gets no position from PostgreSQL.
func (c Contender) awaitsPostgres() bool { return c.isRegisteredWithData() && !c.hasReported() }
