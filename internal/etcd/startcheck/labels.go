package startcheck

import (
	"slices"

	"github.com/sttts/elastic-etcd/internal/sys/selinux"
)

// labels checks the SELinux labels of the files that systemd executes and reads for the unit, and of the data
// directories. The parameter packaged is Program.Package.
func (c *check) labels(packaged string) {
	if c.SELinux == nil {
		return
	}
	p := c.process
	program := p.executedProgram(packaged)
	if !p.OwnDomain { // the unit does not set SELinuxContext=
		elasticEtcd := p.Decider // the binary that systemd runs before each start of etcd
		c.checkLabels(selinux.UnfitForService, program, elasticEtcd)
		c.checkLabels(func(k selinux.Kernel, dir string) *selinux.Problem { return selinux.Unwritable(k, program, dir) }, c.DataDir, c.WALDir)
	}
	c.checkLabels(selinux.Unreadable, slices.Concat(p.files, p.Credentials)...)
}

func (c *check) checkLabels(rule func(selinux.Kernel, string) *selinux.Problem, paths ...string) {
	for _, path := range paths {
		if !c.process.sharesPath(path) {
			continue
		}
		if found := rule(c.SELinux, path); found != nil {
			c.problems = append(c.problems, Problem{Text: found.String(), Uncertain: c.process.mayPrepare(path)})
		}
	}
}
