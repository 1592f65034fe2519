package main

import (
	"fmt"
	"go/ast"
	"go/build"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// source is a parsed and type-checked package.
type source struct {
	set   *token.FileSet
	files []*ast.File
	info  *types.Info
}

func readSource(dir string) (*source, error) {
	p, err := build.ImportDir(dir, 0)
	if err != nil {
		return nil, err
	}

	s := &source{set: token.NewFileSet(), info: &types.Info{Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{}}}
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(s.set, filepath.Join(dir, name), nil, 0)
		if err != nil {
			return nil, err
		}
		s.files = append(s.files, file)
	}

	_, err = (&types.Config{Importer: importer.ForCompiler(s.set, "gc", openExportData)}).Check(p.Name, s.set, s.files, s.info)
	return s, err
}

// openExportData opens the compiler's export data of an imported package. The default importer cannot find it in a
// program that was built with -trimpath.
func openExportData(path string) (io.ReadCloser, error) {
	file, err := exec.Command("go", "list", "-export", "-f", "{{.Export}}", path).Output()
	if err != nil {
		return nil, fmt.Errorf("go list %s: %w", path, err)
	}
	return os.Open(strings.TrimSpace(string(file)))
}

// lineRange is the position of a function in its file.
type lineRange struct {
	file     string
	from, to int
}

// decisionFunctions returns the functions whose name begins with Decide, and all functions of the package that they
// call, directly or indirectly.
func (s *source) decisionFunctions() (all []lineRange) {
	declared, found := s.functions()
	for i := 0; i < len(found); i++ {
		ast.Inspect(found[i], func(n ast.Node) bool {
			if called := declared[s.function(n)]; called != nil && !slices.Contains(found, called) {
				found = append(found, called)
			}
			return true
		})
		from := s.set.Position(found[i].Pos())
		to := s.set.Position(found[i].End())
		all = append(all, lineRange{filepath.Base(from.Filename), from.Line, to.Line})
	}

	return all
}

func (s *source) functions() (declared map[types.Object]*ast.FuncDecl, deciding []*ast.FuncDecl) {
	declared = map[types.Object]*ast.FuncDecl{}
	for _, file := range s.files {
		for _, d := range file.Decls {
			f, is := d.(*ast.FuncDecl)
			if !is {
				continue
			}
			declared[s.info.Defs[f.Name]] = f
			if strings.HasPrefix(f.Name.Name, "Decide") {
				deciding = append(deciding, f)
			}
		}
	}

	return declared, deciding
}

// function returns the function that a node refers to, or nil.
func (s *source) function(n ast.Node) types.Object {
	name, _ := n.(*ast.Ident)
	if f, is := s.info.Uses[name].(*types.Func); is {
		return f.Origin()
	}
	return nil
}
