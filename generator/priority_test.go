package generator

import (
	"os"
	"strings"
	"testing"
)

func TestPriorities(t *testing.T) {
	const cpu, io, memory = "CPUWeight Nice ", "IOWeight IOSchedulingClass IOSchedulingPriority ", "OOMScoreAdjust "
	all := permissions{maySetNice: true, maySetIOPriority: true}
	for _, c := range []struct {
		may        permissions
		unit, want string
	}{
		{all, "#Nice=5\nLimitNICE=5\n", cpu + io + memory},
		{permissions{}, "", "CPUWeight IOWeight " + memory},
		{permissions{maySetIOPriority: true}, "", "CPUWeight " + io + memory},
		{all, "[Service]\n Nice = 5\n", io + memory},
		{all, "IOSchedulingClass=realtime\nOOMScoreAdjust=0\n", cpu},
	} {
		var got strings.Builder
		for _, option := range priorities(c.may, [][]byte{[]byte(c.unit)}) {
			got.WriteString(option.Name + " ")
		}
		if got.String() != c.want {
			t.Errorf("%+v and %q give %q, want %q", c.may, c.unit, got.String(), c.want)
		}
	}
}

func TestPriorityDropIn(t *testing.T) {
	const adjust = "OOMScoreAdjust=-900\n"
	for value, want := range map[string]string{"yes": adjust, "YES": adjust, "no": "", "": ""} {
		root, out := tree(t, map[string]string{
			etc:                                   disco + "ELASTIC_ETCD_PRIORITY=" + value + "\n",
			"usr/lib/systemd/system/etcd.service": "[Service]\nNice=5\n",
			"etc/systemd/system/etcd.service.d/00-io.conf": "[Service]\nIOWeight=50\n",
		}), t.TempDir()
		if err := Generate(Host{Root: root, Binary: "/usr/bin/elastic-etcd"}, out); err != nil {
			t.Fatal(err)
		}
		text, _ := os.ReadFile(DropInPath(out, DefaultUnit, priorityName))
		if _, got, _ := strings.Cut(string(text), "[Service]\n"); got != want {
			t.Errorf("with %q the drop-in has %q, want %q", value, got, want)
		}
	}
}
