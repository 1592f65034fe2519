// Package trial lets etcd itself judge the settings of its next start, while the member keeps running. A trial start
// runs the same binary as the same user, as a new cluster of one.
//
// The caller may be in a sandbox that forbids namespaces, so systemd runs the command Command of this program in a
// transient unit, with a private network and a read-only file system. That process is the supervisor. It receives a plan
// through a socket, runs etcd on a file system in memory, and replies with the outcome. It exits as soon as the socket is
// closed, so nothing outlives a caller that is killed.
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
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/etcd/startcheck"
	"github.com/sttts/elastic-etcd/unitfile"
)

// Start is a start of etcd to try.
type Start struct {
	Settings settings.Settings
	Program  startcheck.Program
	Unit     generator.Unit
	Root     string // the directory that contains /etc, or "" for /
}

// Run returns nil if etcd has served with the settings. If it has exited, the problem has etcd's reason. Only such an
// exit is evidence, so the problem is uncertain if the trial could not run or has timed out. It is also uncertain if
// etcd is down, because nothing may keep it from trying. It is advisory if the way in which the unit starts etcd rules
// out any trial.
func Run(ctx context.Context, s Start) *startcheck.Problem { return inUnits.try(ctx, s) }

// runner runs trial starts. It remembers their outcomes, because a rolling operation checks a start several times.
type runner struct {
	run      func(context.Context, Start, plan) (outcome, error)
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
	switch {
	case err != nil:
		return &startcheck.Problem{Text: untried + err.Error(), Uncertain: true}
	case o.Exit == "":
		return nil
	}

	problem := &startcheck.Problem{Place: s.placeOf(o.Exit), Text: "etcd exits in a trial start: " + o.Exit, Uncertain: !s.Unit.Up}
	if !s.seesSameFiles() {
		problem.Text += " (unless the unit provides a file that the trial lacked)"
		problem.Uncertain = true
	}
	return problem
}

const untried = "the settings of etcd are checked only in part, without a trial start: "

func (r *runner) outcomeOf(ctx context.Context, s Start, p plan) (outcome, error) {
	key := s.fingerprint(p)
	remembered, _ := r.outcomes.Load(key)
	o, known := remembered.(outcome)
	if !known {
		var err error
		if o, err = r.run(ctx, s, p); err != nil {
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
	for _, path := range append(s.files(), p.Program) {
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

// seesSameFiles reports whether the real start will find the files that the trial has found, and may read the same.
func (s Start) seesSameFiles() bool {
	conf, paths := s.Settings.EtcdConf, s.files()
	if conf.User.Dynamic && len(paths) > 0 {
		return false
	}
	paths = slices.Concat(paths, s.Unit.EnvironmentFiles, []string{s.binary()})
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
	files, _ := conffile.Read(s.Root) // without them, a place has no line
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
