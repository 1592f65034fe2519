package compat

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"slices"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
	"golang.org/x/tools/txtar"
)

// apiBreaks returns the incompatible changes since the declarations of a release.
func apiBreaks(t *testing.T, declared string, product []*packages.Package) []change {
	t.Helper()
	r := newRelease(declared, product)
	var breaks []change
	for _, path := range r.paths {
		old, err := r.Import(path)
		if err != nil {
			t.Fatal(err)
		}
		name := strings.TrimPrefix(path, module+"/")
		i := slices.IndexFunc(product, func(p *packages.Package) bool { return p.PkgPath == path })
		if i < 0 {
			breaks = append(breaks, change{"package " + name, "removed"})
			continue
		}
		for _, c := range apidiff.Changes(old, product[i].Types).Changes {
			if what, how, _ := strings.Cut(c.Message, ": "); !c.Compatible {
				breaks = append(breaks, change{name + "." + what, how})
			}
		}
	}

	return breaks
}

// release imports the packages of a release from their recorded declarations. The libraries that they refer to come
// from the current build.
type release struct {
	paths   []string
	sources map[string][]byte
	known   map[string]*types.Package
}

func newRelease(declared string, product []*packages.Package) *release {
	r := &release{sources: map[string][]byte{}, known: map[string]*types.Package{}}
	for _, p := range product {
		for _, imported := range p.Types.Imports() {
			r.known[imported.Path()] = imported
		}
	}
	for _, f := range txtar.Parse([]byte(declared)).Files {
		path := module + "/" + f.Name
		r.paths, r.sources[path] = append(r.paths, path), f.Data
		delete(r.known, path)
	}
	return r
}

// Import implements types.Importer.
func (r *release) Import(path string) (*types.Package, error) {
	if p := r.known[path]; p != nil {
		return p, nil
	}

	source, own := r.sources[path]
	if !own {
		return nil, fmt.Errorf("the release has types of %s, which the product does not import", path)
	}

	files := token.NewFileSet()
	file, err := parser.ParseFile(files, path, source, 0)
	if err != nil {
		return nil, err
	}

	r.known[path], err = (&types.Config{Importer: r, IgnoreFuncBodies: true}).Check(path, files, []*ast.File{file}, nil)
	return r.known[path], err
}
