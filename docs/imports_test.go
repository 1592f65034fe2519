package docs

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
)

const module = "github.com/sttts/elastic-etcd/"

// enterModule lets a test read the files of the module. This cannot be done in TestMain: go test does not notice a
// change of directory there, and would report a cached result even after these files have changed. The tests are in
// this package because a test binary for package main would take a second to link.
func enterModule(t *testing.T) {
	t.Helper()
	if _, err := os.Stat("go.mod"); err != nil {
		t.Chdir("..")
	}
}

// notImported lists, for each package, the prefixes of the import paths that it must not import directly, with the
// reason. See docs/internals/architecture.md.
var notImported = map[string]map[string]string{
	"internal/adapter/datadir": {"go.etcd.io/bbolt": "it trusts the pages that it reads"},
	"internal/cli":             {"go.etcd.io/": protocols, "google.golang.org/grpc": protocols},
}

// notReached lists what each package must not import even indirectly.
var notReached = map[string]map[string]string{
	"joiner":                              {"github.com/": "only the standard library", "go.etcd.io/": "only the standard library", "net/http": "the decision asks no server"},
	"internal/rules/recovery":             {"github.com/": "only the joiner's words and the standard library", "go.etcd.io/": "only the standard library", "net/http": "a plan asks no server"},
	"unitfile":                            {"go.etcd.io/": "rendering needs no etcd", "net/http": "rendering is pure", "github.com/godbus": "rendering needs no bus"},
	"internal/adapter/datadir":            {"go.etcd.io/etcd/server": "etcd's own WAL reader knows one version, and panics on damage", "go.etcd.io/etcd/client": "a disk is not on the network", "net/http": "a disk is not on the network", module + "internal/adapter/etcdapi": adapters, module + "internal/adapter/discovery": adapters},
	"internal/adapter/etcdapi":            {module + "internal/adapter/discovery": adapters, module + "internal/adapter/datadir": adapters, module + "internal/adapter/preflight": adapters},
	"internal/adapter/preflight":          {"github.com/": "only the standard library", "go.etcd.io/": "only the standard library", "net/http": "it asks the resolver alone"},
	"internal/adapter/discovery":          {module + "internal/adapter/etcdapi": adapters, module + "internal/adapter/datadir": adapters, "go.etcd.io/bbolt": "only the service needs a store"},
	"internal/util/filering":              {"github.com/": "it knows files and bytes only", "go.etcd.io/": "it knows files and bytes only", "net/http": "it knows files and bytes only"},
	"internal/state/snapdir":              {"github.com/": "it knows files and names only", "go.etcd.io/": "it knows files and names only", "net/http": "it knows files and names only"},
	"internal/adapter/datadir/bolt":       {"github.com/": "only the standard library", "go.etcd.io/": "only the standard library"},
	"internal/adapter/datadir/raftlog":    {"github.com/": "only the standard library and protowire", "go.etcd.io/": "only the standard library and protowire"},
	"generator/command":                   {module + "internal/cli": "it starts fast", "google.golang.org/": "it starts fast", "net/http": "it starts fast"},
	"internal/adapter/discovery/registry": {"github.com/": "only the standard library", "go.etcd.io/": "only the standard library"},
	"internal/adapter/discovery/server":   {module + "internal/adapter/etcdapi": "the service knows no cluster", "google.golang.org/grpc": "the service is plain HTTP"},
}

// decisions are the packages that only make decisions and word them: they read no files, run no programs, send no requests
// and log nothing. From the standard library they import only harmless packages, and from net they use only addresses.
var (
	decisions = []string{"joiner", "internal/rules/recovery", "internal/rules/rollout", "internal/rules/signed", "internal/rules/buckettoken", "internal/rules/remoterestore",
		"internal/rules/snapcatalog", "internal/rules/clusterconf", "internal/rules/records", "internal/rules/snapring", "internal/rules/startblock",
		"internal/util/advice", "internal/util/filter", "internal/util/format", "internal/util/lazyregexp", "internal/util/room",
		"internal/util/timespec"}
	harmless = strings.Fields(`bytes cmp context crypto/aes crypto/cipher crypto/fips140 crypto/hkdf crypto/hmac crypto/sha1 crypto/sha256 encoding/binary encoding/hex encoding/json
		errors fmt io maps math net net/netip net/url path regexp slices strconv strings sync text/tabwriter time unicode unicode/utf16 unicode/utf8`)
	addresses = []string{"JoinHostPort", "SplitHostPort"}
)

const (
	adapters  = "adapters do not know one another"
	protocols = "the command line speaks no protocol of etcd"
)

func TestImports(t *testing.T) {
	packages := listed(t)
	check(t, notImported, func(pkg string) []string { return packages[pkg].Imports })
	check(t, notReached, func(pkg string) []string { return packages[pkg].Deps })
}

// layers are the folders below internal/, the lowest first, as docs/internals/architecture.md shows them.
var layers = []string{"util", "sys", "secret", "rules", "adapter", "state", "etcd", "ui", "config", "ops", "command", "cli", "tools", "testenv"}

// forTopLevel lists everything below internal/ that a package at the top level may import.
var forTopLevel = []string{"util", "rules/snapring", "rules/startblock", "state/hookstate", "sys/godebug", "sys/mounts"}

// layerOf returns the index of a package's layer, or -1.
func layerOf(pkg string) int {
	return slices.IndexFunc(layers, func(layer string) bool { return isBelow(pkg, "internal/"+layer) })
}

func isBelow(pkg, dir string) bool { return strings.HasPrefix(pkg+"/", dir+"/") }

// layerViolation returns why a package must not import another one from below internal/, or "".
func layerViolation(pkg, dep string) string {
	isForTopLevel := slices.ContainsFunc(forTopLevel, func(dir string) bool { return isBelow(dep, "internal/"+dir) })
	switch {
	case isBelow(pkg, "internal/testenv") && isBelow(dep, "internal/testenv"):
		return ""
	case isBelow(dep, "internal/tools") || isBelow(dep, "internal/testenv"):
		return "it is no part of the program"
	case pkg == "internal/cli", pkg == strings.TrimSuffix(module, "/"):
		return ""
	case isBelow(dep, "internal/command"):
		return "only cli imports a command"
	case !isBelow(pkg, "internal") && !isForTopLevel:
		return "it is not meant for the top level"
	case isBelow(pkg, "internal") && layerOf(dep) > layerOf(pkg):
		return "it is in a higher layer"
	}

	return ""
}

func TestLayers(t *testing.T) {
	for pkg, p := range listed(t) {
		if isBelow(pkg, "internal") && layerOf(pkg) < 0 {
			t.Errorf("%s is in no layer", pkg)
		}
		for _, dep := range p.Imports {
			dep = strings.TrimPrefix(dep, module)
			if why := layerViolation(pkg, dep); isBelow(dep, "internal") && why != "" {
				t.Errorf("%s must not import %s: %s", pkg, dep, why)
			}
			if pkg != "internal/cli" && pkg != "internal/ui/help" && strings.HasPrefix(dep, "github.com/urfave/") {
				t.Errorf("%s imports the flag library", pkg)
			}
		}
	}
}

// TestDecisionsArePure: a decision is a function of plain data.
func TestDecisionsArePure(t *testing.T) {
	packages := listed(t)
	for _, pkg := range decisions {
		for _, dep := range packages[pkg].Imports {
			if !slices.Contains(decisions, strings.TrimPrefix(dep, module)) && !slices.Contains(harmless, dep) {
				t.Errorf("%s imports %s, which is not in the list of harmless packages", pkg, dep)
			}
		}
		files, _ := filepath.Glob(pkg + "/*.go")
		for _, file := range files {
			for _, use := range ofNet.FindAllStringSubmatch(read(t, file), -1) {
				if !strings.HasSuffix(file, "_test.go") && !slices.Contains(addresses, use[1]) {
					t.Errorf("%s uses net.%s: a decision asks no server", file, use[1])
				}
			}
		}
	}
}

// ofNet matches the identifiers of package net that a file uses.
var ofNet = regexp.MustCompile(`\bnet\.([A-Z]\w*)`)

func check(t *testing.T, rules map[string]map[string]string, deps func(pkg string) []string) {
	t.Helper()
	for pkg, forbidden := range rules {
		if len(deps(pkg)) == 0 {
			t.Errorf("package %s is gone, or imports nothing", pkg)
		}
		for _, dep := range deps(pkg) {
			for prefix, why := range forbidden {
				if strings.HasPrefix(strings.TrimPrefix(dep, module+"joiner"), prefix) && !(prefix == "github.com/" && allowed(pkg, dep)) {
					t.Errorf("%s imports %s: %s", pkg, dep, why)
				}
			}
		}
	}
}

// allowed reports whether dep is one of our own packages that do not count as a library.
// Fewer are allowed for joiner and recovery. TestLayers checks the imports of packages below internal/.
func allowed(pkg, dep string) bool {
	if pkg == "joiner" || pkg == "internal/rules/recovery" {
		return slices.Contains([]string{module + "joiner", module + "internal/rules/startblock",
			module + "internal/util/advice", module + "internal/util/filter", module + "internal/util/format", module + "internal/util/room"}, dep)
	}
	return dep == module+"joiner" || strings.HasPrefix(dep, module+"internal/")
}

func read(t *testing.T, file string) string {
	t.Helper()
	enterModule(t)
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// goPackage is the output of go list for one package.
type goPackage struct {
	ImportPath, Dir        string
	GoFiles, Imports, Deps []string
}

// listed returns the packages of the module, keyed by directory. It runs go list only once.
func listed(t *testing.T) map[string]goPackage {
	t.Helper()
	if testing.Short() {
		t.Skip("NOT TESTED with -short: runs go list")
	}
	enterModule(t)
	packages, err := list()
	if err != nil {
		t.Fatal(err)
	}
	return packages
}

var list = sync.OnceValues(func() (map[string]goPackage, error) {
	out, err := exec.Command("go", "list", "-json=ImportPath,Dir,GoFiles,Imports,Deps", "./...").Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}

	packages := map[string]goPackage{}
	for d := json.NewDecoder(bytes.NewReader(out)); d.More(); {
		var p goPackage
		if err := d.Decode(&p); err != nil {
			return nil, fmt.Errorf("read what go list prints: %w", err)
		}
		if _, err := os.ReadDir(p.Dir); err != nil { // makes go test discard its cached result if a file there changes
			return nil, err
		}
		if pkg, below := strings.CutPrefix(p.ImportPath, module); below && p.GoFiles != nil {
			packages[pkg] = p
		}
	}

	return packages, nil
})
