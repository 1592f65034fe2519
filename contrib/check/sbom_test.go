package check

import (
	"debug/buildinfo"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// TestSBOM: the SBOM has the modules of each binary, and the version of the release.
func TestSBOM(t *testing.T) {
	dir := released(t)
	b, err := os.ReadFile(filepath.Join(dir, "elastic-etcd-"+version+".cdx.json"))
	if err != nil {
		t.Fatal(err)
	}

	type component struct{ Name, Version string }
	var bom struct {
		BOMFormat  string
		Metadata   struct{ Component component }
		Components []component
	}
	if err := json.Unmarshal(b, &bom); err != nil || bom.BOMFormat != "CycloneDX" {
		t.Fatalf("no SBOM: %v\n%s", err, b)
	}

	if want := (component{"github.com/sttts/elastic-etcd", version}); bom.Metadata.Component != want {
		t.Errorf("it is the SBOM of %v", bom.Metadata.Component)
	}

	bom.Components = slices.DeleteFunc(bom.Components, func(c component) bool { return c.Name == "std" })
	for _, arch := range []string{"amd64", "arm64"} {
		info, err := buildinfo.ReadFile(filepath.Join(dir, "elastic-etcd-"+version+"-linux-"+arch))
		if err != nil {
			t.Fatal(err)
		}
		var want []component
		for _, module := range info.Deps {
			want = append(want, component{module.Path, module.Version})
		}
		if len(want) == 0 || !slices.Equal(bom.Components, want) {
			t.Errorf("the SBOM has %v, the binary for %s has %v", bom.Components, arch, want)
		}
	}
}
