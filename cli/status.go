package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/pause"
	"github.com/sttts/elastic-etcd/joiner"
)

func (a *app) statusCommand() *cli.Command {
	return a.command(&cli.Command{
		Name:      "status",
		Usage:     "print the members, their health, and how many may fail",
		UsageText: "elastic-etcd status [-o text|json] [--watch | --can-stop] [--unit UNIT] " + globalOptions,
		Description: `It shows the cluster of the data dir, or else the one that -discovery, another source or
-endpoints lead to. It changes no member, and takes a few seconds at most.

EXAMPLES:
   elastic-etcd status
   elastic-etcd status --watch
   elastic-etcd status --can-stop && systemctl reboot

EXIT CODES:
    0   a voter may fail; with --can-stop: the etcd of this host may stop now
    3   no voter may fail, as in every cluster of one or two; with --can-stop: it may not stop
   75   no quorum
   78   the data dir belongs to another cluster, or the cluster denies access

--can-stop is an answer, not a lock. Where several hosts may reboot, use elastic-etcd hold.`,
		Flags: []cli.Flag{
			formatFlag(),
			&cli.BoolFlag{Name: "watch", Usage: "look again and again, and show how a change of the members goes on"},
			a.unitFlag(),
			a.configFlag(),
			&cli.BoolFlag{Name: "can-stop", Usage: "exit with 0 only if the etcd of this host may stop and leave a healthy quorum"},
		},
		Action: a.reading(a.status),
	})
}

// statusFormat prints the status at a time.
type statusFormat func(w io.Writer, s joiner.Status, now time.Time) error

func (a *app) status(ctx context.Context, c *cli.Command) error {
	if err := noArguments(c); err != nil {
		return err
	}
	show, known := map[string]statusFormat{"text": statusText, "json": statusJSON}[c.String("o")]
	if !known {
		return exit.Usagef("-o=%s is not text or json", c.String("o"))
	}
	w, err := a.openToLook(ctx, c)
	if err != nil {
		return err
	}
	defer w.close()
	needs := rightsToLook(c, w.s, a.env)
	if c.Bool("watch") {
		needs = rightsToWatch()
	}
	if err := a.confineHost(c, w, needs); err != nil {
		return err
	}
	ends := fragile
	if c.Bool("can-stop") {
		ends = mayNotStop
	}
	if c.Bool("watch") {
		return a.watch(ctx, c, w, show, ends)
	}
	return a.showStatus(ctx, w, show, ends)
}

// openToLook connects a command that changes nothing to the cluster of this host.
func (a *app) openToLook(ctx context.Context, c *cli.Command) (*host, error) {
	s, err := a.anyMember(ctx, c, func(d unitDefaults) values { return readOnlyFlags{d} })
	if err != nil {
		return nil, err
	}
	s.etcd = localEtcd{told: true}     // its version does not matter
	s.dataDenied = !c.Bool("can-stop") // the members that the data knows confirm that answer
	return a.open(c, s)
}

// anyMember returns the settings of a command that may run on any host that reaches the
// cluster.
func (a *app) anyMember(ctx context.Context, c *cli.Command, flags func(unitDefaults) values) (settings, error) {
	t, err := a.runningTarget(ctx, c)
	if err != nil {
		return settings{}, err
	}
	defer t.close()
	d := unitDefaults{c, t}
	if err := d.believe(); err != nil {
		return settings{}, err
	}
	s, err := a.readWithoutName(flags(d))
	return readOnly(t.withoutData(t.peerFiles(t.ownEtcd(s)), d.String("data-dir") != "")), err
}

// withoutData says why no data dir is read. The default counts only if systemd said that
// the unit sets no other.
func (t *target) withoutData(s settings, given bool) settings {
	if t.unasked && !given {
		s.policy.DataDir = ""
	}
	switch {
	case s.policy.DataDir != "" || !s.policy.Announces:
	case t.unasked:
		s.noDataDir = "systemd does not say where it is: run this command with sudo, or give -data-dir"
	default:
		s.noDataDir = "give -data-dir"
	}
	return s
}

// readOnlyFlags ignore -dead-after: status and hold declare no member dead.
type readOnlyFlags struct{ unitDefaults }

// Duration returns a flag.
func (f readOnlyFlags) Duration(name string) time.Duration {
	return withoutVerdict(f.unitDefaults, name)
}

// readOnly returns the settings of a command that changes nothing. It waits for every
// member. If -endpoints names the cluster, it does not also ask an etcd at the default
// URL of this host.
func readOnly(s settings) settings {
	s.thorough = true
	if len(s.endpoints) > 0 && !s.policy.Announces {
		s.policy.PeerURLs = nil
	}
	return s
}

func (a *app) showStatus(ctx context.Context, w *host, show statusFormat, ends func(joiner.Status) error) error {
	s, o, err := watchStatus(ctx, w.s.policy, w.Observe)
	if err != nil {
		return exit.Refused(err)
	}
	if knownStatus(w.s.policy, o, s).Voters > 0 && !hopeless(w.s.policy, o, s) { // a cluster was found
		if err := a.printStatus(s, show); err != nil {
			return exit.Unexpected(err)
		}
	}
	end := statusEnd(w.s.policy, o, s, ends)
	if f := (*exit.Error)(nil); w.reporter.configured && errors.As(end, &f) && f.Err != nil {
		f.Err = errors.New(inFile(f.Err.Error()))
	}
	return end
}

func (a *app) printStatus(s joiner.Status, show statusFormat) error {
	var b bytes.Buffer
	if err := show(&b, s, time.Now()); err != nil {
		return fmt.Errorf("print the status: %w", err)
	}
	if _, err := a.stdout.Write(b.Bytes()); err != nil {
		return fmt.Errorf("write the status: %w", err)
	}
	return nil
}

// statusEnd returns the exit of the command. ends decides if the cluster of this host
// has a quorum.
func statusEnd(p joiner.Policy, o joiner.Observation, s joiner.Status, ends func(joiner.Status) error) error {
	switch denial, denied := joiner.ShutOut(p, o); {
	case denied:
		return deniedEnd(denial)
	case !s.Quorum:
		why := joiner.WhyNot(p, o)
		return exit.With(why.Exit, errors.New(withHint(why.Text, why.Hint)))
	case s.Data == joiner.OwnForeign:
		return exit.Refused(fmt.Errorf("the data dir belongs to cluster %s, of which no member was found, not to cluster %s", o.Disk.ClusterID, s.Cluster.ID))
	}
	return ends(s)
}

// deniedEnd returns the exit of a command that its cluster denies access.
func deniedEnd(denial joiner.Plan) error {
	return exit.With(denial.Exit, errors.New(withHint(fmt.Sprintf("%s (%s)", denial.Text, denial.Reason), denial.Hint)))
}

// knownStatus returns no status if this host is shut out: the members that it cannot ask would
// count as down.
func knownStatus(p joiner.Policy, o joiner.Observation, s joiner.Status) joiner.Status {
	if _, denied := joiner.ShutOut(p, o); denied {
		return joiner.Status{CertificateEnds: s.CertificateEnds}
	}
	return s
}

// fragile returns the exit of status: an error if no voter may fail.
func fragile(s joiner.Status) error {
	if s.Tolerance < 1 {
		return exit.Silently(exit.CodeFragile)
	}
	return nil
}

// mayNotStop returns the exit of status --can-stop.
func mayNotStop(s joiner.Status) error {
	if may, why := s.CanStop(); !may {
		return exit.With(exit.CodeFragile, fmt.Errorf("this host's etcd may not stop now: %s", why))
	}
	return nil
}

const (
	// watchTime bounds the repeated looks. It is enough to see whether a log moves, or
	// the end of an election.
	watchTime  = 3 * time.Second
	watchPause = 500 * time.Millisecond
)

// watchStatus looks until the status is clear, or watchTime is over.
func watchStatus(ctx context.Context, p joiner.Policy, observe func(context.Context) (joiner.Observation, error)) (s joiner.Status, o joiner.Observation, err error) {
	end := time.Now().Add(watchTime)
	for looks := 1; ; looks++ {
		if o, err = observe(ctx); err != nil {
			return s, o, err
		}
		s, _ = joiner.StatusOf(p, o)
		over := looks > 1 && time.Now().After(end) // one look cannot show whether a log moves
		if s.Clear() || hopeless(p, o, s) || over || !pause.For(ctx, watchPause) {
			return s, o, nil
		}
	}
}

// hopeless reports whether waiting cannot help, as when the cluster denies this host
// access.
func hopeless(p joiner.Policy, o joiner.Observation, s joiner.Status) bool {
	denial, denied := joiner.ShutOut(p, o)
	return denied && denial.Final() || !s.Quorum && joiner.WhyNot(p, o).Exit != joiner.ExitNotNow
}
