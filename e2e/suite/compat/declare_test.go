package compat

import (
	"bytes"
	"fmt"
	"go/constant"
	"go/format"
	"go/types"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"
	"golang.org/x/tools/txtar"
)

// declarations returns the API that programs can import, as one Go file per package, without function bodies. apidiff's
// own format is not used because it is binary, and changes with the compiler.
func declarations(t *testing.T, product []*packages.Package) string {
	t.Helper()
	var all txtar.Archive
	for _, p := range product {
		if p.Name == "main" || strings.Contains(p.PkgPath+"/", "/internal/") {
			continue
		}
		source, err := format.Source((&declarer{pkg: p.Types, imports: map[string]string{}}).file())
		if err != nil {
			t.Fatalf("%s: %v", p.PkgPath, err)
		}
		all.Files = append(all.Files, txtar.File{Name: strings.TrimPrefix(p.PkgPath, module+"/"), Data: source})
	}

	return string(txtar.Format(&all))
}

// declarer writes the declarations of one package.
type declarer struct {
	pkg     *types.Package
	imports map[string]string // names by path
}

var identifier = regexp.MustCompile(`\w+`)

// file declares the exported names, and the private types that they mention.
func (d *declarer) file() []byte {
	scope := d.pkg.Scope()
	names := slices.DeleteFunc(scope.Names(), func(name string) bool { return !scope.Lookup(name).Exported() })
	var body string
	for i := 0; i < len(names); i++ {
		text := d.object(scope.Lookup(names[i]))
		for _, word := range identifier.FindAllString(text, -1) {
			if _, isType := scope.Lookup(word).(*types.TypeName); isType && !slices.Contains(names, word) {
				names = append(names, word)
			}
		}
		body += text + "\n"
	}

	head := "package " + d.pkg.Name() + "\n"
	for _, path := range slices.Sorted(maps.Keys(d.imports)) {
		head += fmt.Sprintf("import %s %q\n", d.imports[path], path)
	}

	return []byte(head + body)
}

func (d *declarer) qualify(p *types.Package) string {
	if p == d.pkg {
		return ""
	}
	d.imports[p.Path()] = p.Name()
	return p.Name()
}

func (d *declarer) object(o types.Object) string {
	switch o := o.(type) {
	case *types.Const:
		return d.constant(o)
	case *types.TypeName:
		if named, defined := o.Type().(*types.Named); defined && !o.IsAlias() {
			return d.named(named)
		}
	}
	return types.ObjectString(o, d.qualify)
}

func (d *declarer) constant(c *types.Const) string {
	typ, value := types.TypeString(c.Type(), d.qualify), c.Val().ExactString()
	switch {
	case c.Val().Kind() == constant.Float:
		value = "1.0 * " + value // it may be a fraction of whole numbers
	case typ == "untyped rune":
		value = `'\x00' + ` + value
	}
	if strings.HasPrefix(typ, "untyped ") {
		typ = ""
	}
	return fmt.Sprintf("const %s %s = %s", c.Name(), typ, value)
}

func (d *declarer) named(n *types.Named) string {
	var b bytes.Buffer
	fmt.Fprintf(&b, "type %s %s", types.TypeString(n, d.qualify), d.underlying(n))
	for m := range n.Methods() {
		if m.Exported() {
			fmt.Fprintf(&b, "\nfunc (%s) %s", types.TypeString(m.Signature().Recv().Type(), d.qualify), m.Name())
			types.WriteSignature(&b, m.Signature(), d.qualify)
		}
	}
	return b.String()
}

// underlying returns the underlying type of n without its private fields. Their only effect on other programs is
// whether the struct is comparable.
func (d *declarer) underlying(n *types.Named) string {
	s, isStruct := n.Underlying().(*types.Struct)
	if !isStruct {
		return types.TypeString(n.Underlying(), d.qualify)
	}

	text, incomparable := "struct {\n", ""
	for f := range s.Fields() {
		switch {
		case f.Embedded():
			text += types.TypeString(f.Type(), d.qualify) + "\n"
		case f.Exported():
			text += f.Name() + " " + types.TypeString(f.Type(), d.qualify) + "\n"
		case !types.Comparable(f.Type()):
			incomparable = "_ func() // not comparable\n"
		}
	}

	return text + incomparable + "}"
}
