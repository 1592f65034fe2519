// Package layout installs the files of e2e/testdata/gallery, which show how distributions and other tools set up etcd.
package layout

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"text/template"

	"golang.org/x/tools/txtar"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
)

// Values are the values for the files of a layout, which are templates.
type Values struct {
	Addr, Member, InitialMembers, Token, Password, Version, Image string
	// Issue returns a new certificate for the host, with this common name.
	Issue func(cn string) cluster.Certs
}

// templateData adds the certificates to Values. It issues each only once, so that a key fits its certificate.
type templateData struct {
	Values
	issued map[string]cluster.Certs
}

func (d templateData) CA() (string, error) { return pemText(d.pair("any").CA) }

func (d templateData) Cert(cn string) (string, error) { return pemText(d.pair(cn).Cert) }

func (d templateData) Key(cn string) (string, error) { return pemText(d.pair(cn).Key) }

func (d templateData) pair(cn string) cluster.Certs {
	if _, ok := d.issued[cn]; !ok {
		d.issued[cn] = d.Issue(cn)
	}
	return d.issued[cn]
}

func pemText(file string) (string, error) {
	text, err := os.ReadFile(file)
	return strings.TrimSpace(string(text)), err
}

// File is a section "-- PATH USER:GROUP MODE --". The path of a directory ends in a slash.
type File struct{ Path, Owner, Mode, Content string }

func (f File) isDir() bool { return strings.HasSuffix(f.Path, "/") }

// Files are sorted by path, so that each directory comes before its files.
type Files []File

// Read returns the files of some layouts. A later layout replaces the files of an earlier one.
func Read(t testing.TB, values Values, names ...string) Files {
	t.Helper()
	data, byPath := templateData{values, map[string]cluster.Certs{}}, map[string]File{}
	for _, name := range names {
		var text strings.Builder
		source, err := template.ParseFiles(repo.Path("e2e/testdata/gallery/" + name + ".txtar"))
		if err == nil {
			err = source.Execute(&text, data)
		}
		if err != nil {
			t.Fatal(err)
		}

		for _, section := range txtar.Parse([]byte(text.String())).Files {
			f := File{Content: string(section.Data)}
			if _, err := fmt.Sscan(section.Name, &f.Path, &f.Owner, &f.Mode); err != nil {
				t.Fatalf("%s has the section %q, want a path, an owner and a mode: %v", name, section.Name, err)
			}
			byPath[f.Path] = f
		}
	}
	return slices.SortedFunc(maps.Values(byPath), func(a, b File) int { return strings.Compare(a.Path, b.Path) })
}

// Install creates the user etcd on a running machine, writes the files, and reloads systemd.
func (files Files) Install(m *machine.Machine) {
	var script strings.Builder
	script.WriteString("id etcd || useradd --system etcd\n")
	var contents []string
	for _, f := range files {
		if f.isDir() {
			script.WriteString("mkdir -p " + f.Path + "\n")
		} else {
			contents = append(contents, f.Content)
			fmt.Fprintf(&script, "mkdir -p $(dirname %s)\nprintf %%s \"${%d}\" >%[1]s\n", f.Path, len(contents))
		}
		fmt.Fprintf(&script, "chown %s %s\nchmod %s %[2]s\n", f.Owner, f.Path, f.Mode)
	}
	m.Run(append([]string{"sh", "-ec", script.String() + "systemctl daemon-reload", "sh"}, contents...)...)
}

// Fingerprint returns the owner, the mode and a checksum that each of the files has on a machine.
func (files Files) Fingerprint(m *machine.Machine) string {
	stat, sum := []string{"stat", "--format=%n %U:%G %a"}, []string{"sha256sum"}
	for _, f := range files {
		stat = append(stat, f.Path)
		if !f.isDir() {
			sum = append(sum, f.Path)
		}
	}
	return m.Run(stat...) + m.Run(sum...)
}
