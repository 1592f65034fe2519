package trial

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/etcd/startcheck"
	"github.com/sttts/elastic-etcd/internal/sys/account"
	"github.com/sttts/elastic-etcd/internal/util/fspath"
	"github.com/sttts/elastic-etcd/unitfile"
)

// Start is a start of etcd to try.
type Start struct {
	Settings settings.Settings
	Program  startcheck.Program
	Unit     generator.Unit
}

// Run returns nil if etcd has served with the settings. If it has exited, the problem has etcd's reason. Only such an
// exit is evidence, so the problem is uncertain if the trial could not run or has timed out. It is also uncertain if
// etcd is down, because nothing may keep it from trying. It is advisory if the way in which the unit starts etcd rules
// out any trial.
func Run(ctx context.Context, s Start) *startcheck.Problem { return inUnits.try(ctx, s) }

// runner runs trial starts. It remembers their outcomes, because a rolling operation checks a start several times.
type runner struct {
	run      func(context.Context, Start, request) (outcome, error)
	outcomes sync.Map // by fingerprint
}

var inUnits = runner{run: runInUnit}

func (r *runner) try(ctx context.Context, s Start) *startcheck.Problem {
	if s.Settings.EtcdConf.Launch == etcdconf.NoUnit {
		return nil
	}

	p, err := newPlan(s)
	if err != nil {
		return &startcheck.Problem{Text: untried + err.Error(), Uncertain: true, Advisory: true}
	}

	o, err := r.outcomeOf(ctx, s, p)
	if err != nil { // a probe needs no isolation, so it may still find a fault
		if found := r.probe(ctx, s, p); found != nil && found.IsFatal() {
			return found
		}
		return &startcheck.Problem{Text: untried + err.Error(), Uncertain: true}
	}

	if o.Exit == "" {
		return r.probe(ctx, s, p)
	}

	o.Exit = strings.ReplaceAll(o.Exit, workDir+"/"+credentialPrefix, s.credentialsDir())
	problem := &startcheck.Problem{Place: s.placeOf(o.Exit), Text: "etcd exits in a trial start: " + o.Exit, Uncertain: !s.Unit.Up}
	if !s.seesSameFiles(p.User) {
		// The unit may create or mount a file only when it starts, so this exit does not prove that the real start
		// fails.
		problem.Text += " (unless the unit provides a file that the trial lacked)"
		problem.Uncertain = true
	}

	return problem
}

// probe checks what the trial has replaced. Its outcome is not remembered, because no fingerprint shows a port or a mount.
func (r *runner) probe(ctx context.Context, s Start, p plan) *startcheck.Problem {
	replaced := newProbe(s, p)
	o, err := r.run(ctx, s, request{Probe: &replaced})
	if err != nil {
		o.Error = err.Error()
	}

	switch {
	case o.Error != "":
		return &startcheck.Problem{Text: "the paths and addresses of etcd are not checked in the sandbox of its unit: " + o.Error, Uncertain: true}
	case o.Exit != "":
		return &startcheck.Problem{Place: s.placeOf(o.Exit), Text: "etcd would exit: " + o.Exit, Uncertain: !s.Unit.Up}
	}

	return nil
}

const untried = "the settings of etcd are checked only in part, without a trial start: "

func (r *runner) outcomeOf(ctx context.Context, s Start, p plan) (outcome, error) {
	key := s.fingerprint(p)
	remembered, _ := r.outcomes.Load(key)
	o, known := remembered.(outcome)
	if !known {
		var err error
		if p.Certificates, err = issue(s.Settings.Certs); err != nil {
			return o, err
		}
		if o, err = r.run(ctx, s, request{plan: p}); err != nil {
			return o, err
		}
	}

	if o.Exit == "" { // the operator may fix the cause in a way that the fingerprint does not show
		r.outcomes.Store(key, o)
	}

	if o.Error != "" {
		return o, errors.New(o.Error)
	}

	return o, nil
}

// fingerprint identifies a plan together with the present version of the files that etcd reads.
func (s Start) fingerprint(p plan) [sha256.Size]byte {
	text, _ := json.Marshal(p) // a plan has only plain fields
	text = fmt.Append(text, s.Unit.Execution)
	for _, path := range slices.Concat(s.files(), s.Unit.Execution.Credentials, []string{p.Program}) {
		if info, err := os.Stat(path); err == nil {
			text = fmt.Append(text, path, info.Size(), info.Mode(), info.ModTime().UnixNano())
		}
	}
	return sha256.Sum256(text)
}

// jwtKey matches the files in --auth-token.
var jwtKey = regexp.MustCompile(`(?:pub|priv)-key=([^,]+)`)

// files returns the operator's certificates and keys that the settings name.
func (s Start) files() (paths []string) {
	conf := s.Settings.EtcdConf
	for _, flag := range conf.Flags() {
		namesFile := strings.HasSuffix(flag, "-file") && conf.Get(flag) != ""
		if namesFile && flag != "config-file" && s.issuedFile(conf.Get(flag)) == "" {
			paths = append(paths, conf.Path(flag))
		}
	}
	for _, m := range jwtKey.FindAllStringSubmatch(conf.Get("auth-token"), -1) {
		paths = append(paths, m[1])
	}
	return paths
}

// seesSameFiles reports whether the real start will find the same files as the trial, and have the same permissions for
// them.
func (s Start) seesSameFiles(user account.Account) bool {
	conf := s.Settings.EtcdConf
	for _, path := range slices.Concat(s.files(), s.Unit.Execution.Credentials) {
		if s.Settings.Next.MayPrepare(path) || s.awaitsChown(path, user) || fspath.IsBelow(path, "/dev", "/proc") {
			return false
		}
	}

	// The trial reads the files above in a sandbox like the unit's. But this process has read the following ones to
	// make the plan, so they must also be the same inside and outside that sandbox.
	paths := append([]string{s.binary()}, s.Unit.EnvironmentFiles...)
	if conf.File != "" {
		paths = append(paths, conf.File)
	}

	return s.Settings.Next.SeesSameFiles(paths)
}

// placeOf returns where the operator has set what etcd's reason is about, or "" if the reason does not tell. etcd names
// either the setting or only its value.
func (s Start) placeOf(reason string) string {
	var byName, byValue []string
	conf := s.Settings.EtcdConf
	files := s.Settings.Installed // without them, a place has no line
	for _, flag := range conf.Flags() {
		v, _ := conf.Lookup(flag)
		if files != nil {
			v.Place = files.LineAt(v.Place, flag)
		}
		isPhrase := strings.Contains(flag, "-") // a word such as "name" or "metrics" may occur in any reason
		switch {
		case v.From == etcdconf.Default, v.From == etcdconf.Derived:
		case mentions(reason, unitfile.Variable(flag)), mentions(reason, "--"+flag), isPhrase && mentions(reason, flag):
			byName = append(byName, v.Place)
		case len(v.Text) > 2 && v.Text != "true" && v.Text != "false" && mentions(reason, v.Text):
			byValue = append(byValue, v.Place)
		}
	}

	if len(byName) == 0 {
		byName = byValue
	}

	slices.Sort(byName)
	return strings.Join(slices.Compact(byName), ", ")
}

// mentions reports whether a text contains a word, and not merely as part of a longer word or path.
func mentions(text, word string) bool {
	found, _ := regexp.MatchString(`(^|[^\w/-])`+regexp.QuoteMeta(word)+`($|[^\w/-])`, text) // only invalid UTF-8 is an error
	return found
}
