package check

import (
	"bytes"
	"compress/gzip"
	"io"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	butane "github.com/coreos/butane/config"
	"github.com/coreos/butane/config/common"
	ignition "github.com/coreos/ignition/v2/config"
	"github.com/coreos/ignition/v2/config/v3_7_experimental/types"
	"github.com/vincent-petithory/dataurl"
	"go.podman.io/podman/v6/pkg/systemd/parser"
	"go.podman.io/podman/v6/pkg/systemd/quadlet"
)

// translate runs butane --strict, and then Ignition's validation of the result.
func translate(t *testing.T, text string) types.Config {
	t.Helper()
	raw, report, err := butane.TranslateBytes([]byte(text), besideSecret(t))
	if err != nil || len(report.Entries) != 0 {
		t.Fatalf("butane: %v\n%v", err, report.String())
	}
	c, report, err := ignition.Parse(raw)
	if err != nil || len(report.Entries) != 0 {
		t.Fatalf("ignition: %v\n%v\n%s", err, report.String(), raw)
	}
	return c
}

// besideSecret is --files-dir with a directory that has the file etcd.secret.
func besideSecret(t *testing.T) common.TranslateBytesOptions {
	t.Helper()
	file := write(t, t.TempDir()+"/etcd.secret", 0o600, "the secret\n")
	return common.TranslateBytesOptions{Raw: true, FilesDir: filepath.Dir(file)}
}

// ignitionFiles returns the files whose content is in the configuration.
func ignitionFiles(t *testing.T, c types.Config) map[string]string {
	t.Helper()
	files := map[string]string{}
	for _, f := range c.Storage.Files {
		if !strings.HasPrefix(*f.Contents.Source, "data:") {
			continue
		}
		url, err := dataurl.DecodeString(*f.Contents.Source)
		if err != nil {
			t.Fatal(err)
		}
		content := url.Data
		if c := f.Contents.Compression; c != nil && *c == "gzip" {
			r, err := gzip.NewReader(bytes.NewReader(content))
			if err != nil {
				t.Fatal(err)
			}
			if content, err = io.ReadAll(r); err != nil {
				t.Fatal(err)
			}
		}
		files[f.Path] = string(content)
	}

	return files
}

// TestIgnitionFetch: the download is the binary of the release, executable and with its
// checksum.
func TestIgnitionFetch(t *testing.T) {
	for file, path := range map[string]string{flatcarFile: "/opt/bin/elastic-etcd", fcosFile: "/usr/local/bin/elastic-etcd"} {
		var fetched []string
		for _, f := range translate(t, filled(t, file)).Storage.Files {
			source := *f.Contents.Source
			if strings.HasPrefix(source, "data:") {
				continue
			}
			fetched = append(fetched, f.Path)
			if !strings.HasSuffix(source, "/download/"+version+"/elastic-etcd-"+version+"-linux-amd64") {
				t.Errorf("%s: %s is %s", file, f.Path, source)
			}
			if hash := f.Contents.Verification.Hash; hash == nil || *hash != "sha256-"+sumAMD64 {
				t.Errorf("%s: %s is not verified", file, f.Path)
			}
			if f.Mode == nil || *f.Mode != 0o755 {
				t.Errorf("%s: %s has mode %v", file, f.Path, f.Mode)
			}
		}
		if len(fetched) != 1 || fetched[0] != path {
			t.Errorf("%s fetches %q", file, fetched)
		}
	}
}

// TestIgnitionUnfilled: without a checksum, butane refuses the file.
func TestIgnitionUnfilled(t *testing.T) {
	for _, file := range []string{flatcarFile, fcosFile, flatcarMerge, fcosMerge, flatcarFixed, fcosFixed} {
		_, report, err := butane.TranslateBytes([]byte(read(t, file)), besideSecret(t))
		if err == nil || !strings.Contains(report.String(), "hash") {
			t.Errorf("%s: a file without a checksum is translated: %v %v", file, err, report.String())
		}
	}
}

// unitsOf returns the units and drop-ins of a configuration by their paths below /etc/systemd/system.
func unitsOf(t *testing.T, c types.Config) map[string]string {
	t.Helper()
	units := map[string]string{}
	for path, content := range ignitionFiles(t, c) {
		if name, isUnit := strings.CutPrefix(path, "/etc/systemd/system/"); isUnit {
			units[strings.Replace(name, "@.", "@instance.", 1)] = content // systemd cannot verify a template
		}
	}

	for _, u := range c.Systemd.Units {
		if u.Contents != nil {
			units[u.Name] = *u.Contents
		}
		for _, d := range u.Dropins {
			units[u.Name+".d/"+d.Name] = *d.Contents
		}
		if len(u.Dropins) == 0 && units[u.Name] == "" {
			t.Errorf("%s is enabled, and has no file", u.Name)
		}
	}

	return units
}

func TestFlatcarUnits(t *testing.T) {
	units := unitsOf(t, translate(t, filled(t, flatcarFile)))
	units["etcd-member.service"] = flatcarEtcdMember
	verify(t, units, "/usr/lib/flatcar/etcd-wrapper", "/opt/bin/elastic-etcd", "/bin/true")
}

// TestIgnitionUnits checks that a host gets the units of the package, and that AWS would accept the user data.
func TestIgnitionUnits(t *testing.T) {
	comments := regexp.MustCompile(`(?m)^(#.*)?\n`)
	for file, binary := range map[string]string{flatcarFile: "/opt/bin/elastic-etcd", fcosFile: "/usr/local/bin/elastic-etcd"} {
		text := filled(t, file)
		files := ignitionFiles(t, translate(t, text))
		for _, unit := range []string{maintainFile, maintainTimer, wakeFile, saveFile, dailyFile, frequentFile, frequentTimer, secretUnit, metricsFile, timerFile, leaveFile} {
			want := strings.ReplaceAll(comments.ReplaceAllString(read(t, unit), ""), "/usr/bin/elastic-etcd", binary)
			want = strings.Replace(want, "(8)\n", "(8) "+projectURL+"\n", 1) // these hosts have no manual pages
			if got := files["/etc/systemd/system/"+filepath.Base(unit)]; got != want {
				t.Errorf("%s has %s as\n%s\nwant\n%s", file, unit, got, want)
			}
		}
		if raw, _, _ := butane.TranslateBytes([]byte(text), besideSecret(t)); len(raw) > 16<<10 {
			t.Errorf("%s makes %d bytes of user data", file, len(raw))
		}
	}
}

// A container has the certificates, without the admin's key.
const (
	tlsVolume = "/var/lib/elastic-etcd/tls:/var/lib/elastic-etcd/tls:ro,z"
	adminMask = "mask=/var/lib/elastic-etcd/tls/admin-key.pem"
)

// TestQuadlet: podman generates the unit, and systemd accepts it with the drop-in.
func TestQuadlet(t *testing.T) {
	config := translate(t, filled(t, fcosFile))
	text, start := generated(t, "etcd", ignitionFiles(t, config)["/etc/containers/systemd/etcd.container"])
	for _, want := range []string{" --env=ETCD_* ", " --sdnotify container ", " -v /var/lib/etcd:/var/lib/etcd:Z ", tlsVolume, adminMask, " quay.io/coreos/etcd:v3.6.18 /usr/local/bin/etcd"} {
		if !strings.Contains(strings.ReplaceAll(start, "=container", " container")+" ", want) {
			t.Errorf("no %q in %s", want, start)
		}
	}

	units := unitsOf(t, config)
	if units["etcd.service.d/10-elastic-etcd.conf"] == "" || units["etcd.service"] != "" {
		t.Fatalf("not only a drop-in: %v", units)
	}

	units["etcd.service"] = text
	verify(t, units, "/usr/bin/podman", "/bin/rm", "/bin/true", "/usr/local/bin/elastic-etcd")
}

// generated returns the unit that podman generates from a container, and its command.
func generated(t *testing.T, name, text string) (unit, start string) {
	t.Helper()
	container := parser.NewUnitFile()
	container.Filename = name + ".container"
	if err := container.Parse(text); err != nil {
		t.Fatal(err)
	}

	service, warning, err := quadlet.ConvertContainer(container, map[string]*quadlet.UnitInfo{container.Filename: {ServiceName: name}}, false)
	if err != nil || warning != nil {
		t.Fatalf("podman reports the error %v, and the warning %v", err, warning)
	}

	unit, err = service.ToString()
	if err != nil {
		t.Fatal(err)
	}

	start, _ = service.Lookup("Service", "ExecStart")
	return unit, start
}

// TestQuadlets: podman generates the units, and systemd accepts them.
func TestQuadlets(t *testing.T) {
	for file, want := range map[string][]string{
		etcdQuadlet:   {"--env=ETCD_*", "/var/lib/etcd:/var/lib/etcd:Z", tlsVolume, adminMask, "quay.io/coreos/etcd:v3.6.18 /usr/local/bin/etcd"},
		serverQuadlet: {"--read-only", "--cap-drop", "elastic-etcd-discovery:/data", "localhost/elastic-etcd:latest discovery serve"},
	} {
		name := strings.TrimSuffix(filepath.Base(file), ".container")
		unit, start := generated(t, name, filled(t, file))
		for _, part := range want {
			if !strings.Contains(start, part) {
				t.Errorf("%s: no %q in %s", file, part, start)
			}
		}
		verify(t, map[string]string{name + ".service": unit}, "/usr/bin/podman", "/bin/rm", "/bin/mkdir")
	}
}

// TestOneEtcdVersion checks that the etcd version given to elastic-etcd matches the tag of the container image.
func TestOneEtcdVersion(t *testing.T) {
	for _, file := range []string{flatcarFile, fcosFile} {
		text := read(t, file)
		if n := strings.Count(text, "3.6.18"); n != 2 || strings.Count(text, "v3.6.18\n") != 1 || strings.Count(text, "ELASTIC_ETCD_ETCD_VERSION=3.6.18\n") != 1 {
			t.Errorf("%s: the tag of the image and ELASTIC_ETCD_ETCD_VERSION differ", file)
		}
	}
}
