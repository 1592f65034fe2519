package etcdauth

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"

	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// InstalledIn validates --installed-in, the directory in which the application will find its files. An empty value
// means the same directory as --out.
func InstalledIn(dir string) (Out, error) {
	switch {
	case dir == "":
		return "", nil
	case !filepath.IsAbs(dir) || format.Printable(dir) != dir:
		return "", exit.Usagef("--installed-in=%q must be an absolute path that can be printed, such as /etc/patroni/etcd", dir)
	case filepath.Clean(dir) == "/":
		return "", exit.Usagef("--installed-in=%s must be a directory that holds only the client's files, such as /etc/patroni/etcd", dir)
	}
	return Out(filepath.Clean(dir)), nil
}

// installDir returns the directory that the printed paths refer to.
func (i Issued) installDir() Out { return cmp.Or(i.InstalledIn, i.Out) }

// Warnings returns the reasons why the printed configuration may not do what the operator expects.
func (i Issued) Warnings() (all []format.Warning) {
	if closed := restrictedParent(string(i.installDir())); closed != "" {
		all = append(all, format.Warning{Text: fmt.Sprintf("the printed paths lead through %s, which other users cannot enter, "+
			"so the application may be unable to read its files. To print the paths that you will copy them to, "+
			"add an option such as --installed-in=/etc/%s/etcd", closed, format.ShellWord(i.Client.Name))})
	}
	if i.Client.MetricsOnly && i.accessWithoutLogin != "" {
		all = append(all, format.Warning{Text: fmt.Sprintf("in this cluster, even the certificate of %s %s. "+
			"To scrape without a certificate, give etcd an http URL in --listen-metrics-urls", i.Client.Name, i.accessWithoutLogin)})
	}
	if warning := cmp.Or(i.Client.traefikWarning(), i.Client.kubernetesWarning()); warning.Text != "" {
		all = append(all, warning)
	}
	if i.formerLogins {
		all = append(all, format.Warning{Text: fmt.Sprintf("every earlier certificate with which %s could log in has these rights too, "+
			"until the secret is rotated. To lock those certificates out, remove this client and choose another name", i.Client.Name)})
	}
	return all
}

// restrictedParent returns a parent directory of dir that only its owner or group can enter, or "" if there is none.
func restrictedParent(dir string) string {
	target, _ := filepath.EvalSymlinks(dir) // "" if it exists only on the application's hosts
	for _, path := range []string{dir, target} {
		for filepath.IsAbs(path) && path != "/" {
			path = filepath.Dir(path)
			if info, err := os.Stat(path); err == nil && info.Mode()&0o001 == 0 {
				return path
			}
		}
	}
	return ""
}
