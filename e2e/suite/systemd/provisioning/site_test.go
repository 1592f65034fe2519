package provisioning

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// webSite serves what the targets of the Makefile build, as the manual describes.
type webSite struct {
	http.ServeMux
	tampered atomic.Pointer[string] // the file whose path has this suffix is served with one wrong byte
}

// openSite lets the machines of a fleet reach the site.
func openSite(f *systemd.Fleet) *webSite {
	f.Helper()
	for _, program := range []string{"apt-ftparchive", "createrepo_c", "gpg", "mksquashfs"} {
		if _, err := exec.LookPath(program); err != nil {
			f.Skipf("NOT TESTED: a web site with packages and images needs %s (.ci/run installs it)", program)
		}
	}

	root := machine.Root(f, "trixie")
	if _, err := os.Stat(root + "/usr/bin/podman"); err != nil {
		f.Skipf("installation from a web site is NOT TESTED: %s is from an earlier version: remove it, and run make rootfs", root)
	}

	dist, err := siteDir()
	if err != nil {
		f.Fatal(err)
	}

	s := &webSite{}
	for path, dir := range map[string]string{"/": "repository", "/extensions/": "extensions", "/releases/": ".", "/debian/": "debian"} {
		s.Handle(path, http.StripPrefix(strings.TrimSuffix(path, "/"), s.files(filepath.Join(dist, dir))))
	}

	listener := f.Listen(systemd.PackageSiteAddr, 80)
	go func() { _ = http.Serve(listener, s) }() // until the listener is closed
	return s
}

func (s *webSite) files(dir string) http.Handler {
	files := http.FileServer(http.Dir(dir))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		end := s.tampered.Load()
		if end == nil || !strings.HasSuffix(r.URL.Path, *end) {
			files.ServeHTTP(w, r)
			return
		}
		content, err := os.ReadFile(filepath.Join(dir, filepath.FromSlash(r.URL.Path)))
		if err != nil {
			http.Error(w, err.Error(), http.StatusNotFound)
			return
		}
		content[len(content)/2]++
		_, _ = w.Write(content) // the client may have gone
	})
}

// siteMinors are the minor versions of etcd whose packages the site serves. Only tests with the tag long need any.
var siteMinors string

// siteDir builds the site, once. It returns the directory.
var siteDir = sync.OnceValues(func() (string, error) {
	etcd, err := etcds.Binary("3.6")
	if err != nil {
		return "", err
	}

	cache, err := etcds.CacheDir()
	if err != nil {
		return "", err
	}

	dir, err := os.MkdirTemp("", "site") // TestMain removes it
	if err != nil {
		return "", err
	}

	overlay, err := etcds.ClockOverlay(context.Background(), dir, dir, os.Stderr)
	if err != nil {
		return "", err
	}

	cmd := exec.Command("sh", "-ec", `
		mkdir -m 0700 "$GNUPGHOME"
		gpg --quiet --batch --passphrase "" --quick-generate-key packages@example.org rsa3072 sign never
		make="make VERSION=$VERSION GPG_KEY=packages@example.org"
		$make release
		$make -o release repository URL=http://packages.example.org
		$make -o release extensions URL=http://packages.example.org/extensions
		gpgconf --kill all
		cp -r "$0" "$DIST/debian" && cd "$DIST/debian" && apt-ftparchive packages . >Packages`, filepath.Join(cache, "../rootfs/trixie/var/cache/packages"))
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // as in slots.CombinedOutput
	cmd.Dir = repo.Path(".")
	cmd.Env = append(cmd.Environ(), "DIST="+dir+"/dist", "GNUPGHOME="+dir+"/gnupg", "VERSION="+systemd.PackageVersion, "ALLOW_OLD_GO=yes",
		"PACK=amd64", "MINORS="+siteMinors, "ETCD_OVERLAY="+overlay, "ARCHES=amd64", "LEVEL=1", "ETCD="+filepath.Dir(etcd)) // the tests need no more
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build a web site: %w: %s", err, out)
	}

	return dir + "/dist", nil
})
