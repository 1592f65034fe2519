package compat

import (
	"go/ast"
	"go/constant"
	"go/types"
	"regexp"
	"strings"

	"golang.org/x/tools/go/packages"
)

// addConstants adds the exit, reason and risk codes. They are read from the source, because only a failing cluster
// would produce them all.
func (n names) addConstants(p *packages.Package) {
	for _, name := range p.Types.Scope().Names() {
		c, isConstant := p.Types.Scope().Lookup(name).(*types.Const)
		if !isConstant {
			continue
		}
		switch named, _ := types.Unalias(c.Type()).(*types.Named); {
		case named != nil && named.Obj().Name() == "Reason":
			n.add("reason codes", constant.StringVal(c.Val()))
		case named != nil && named.Obj().Name() == "Code" && c.Val().Kind() == constant.String:
			n.add("risk codes", constant.StringVal(c.Val()))
		case c.Val().Kind() == constant.Int && (p.Name == "exit" || strings.HasPrefix(strings.ToLower(name), "exit")):
			n.add("exit codes", c.Val().String())
		}
	}
}

var (
	ownVariable = regexp.MustCompile(`^ELASTIC_ETCD_[A-Z_]+$`)
	muxPattern  = regexp.MustCompile(`^(GET|HEAD|PUT|POST|DELETE) /\S*$`)
)

// addLiterals adds the environment variables that do not belong to a flag, and the routes of an http.ServeMux.
func (n names) addLiterals(p *packages.Package) {
	for expr := range p.TypesInfo.Types {
		switch text := stringOf(p, expr); {
		case ownVariable.MatchString(text):
			n.add("other variables, and fields in the journal", text)
		case muxPattern.MatchString(text):
			n.add("other routes", strings.Replace(text, " ", "", 1))
		}
	}
}

// addHostMetrics adds the metrics whose names appear in the options of a collector. It also finds the calls of helper
// functions that build such a name from a prefix and their first argument.
func (n names) addHostMetrics(p *packages.Package) {
	if strings.HasPrefix(p.PkgPath, module+"/internal/adapter/discovery/server") {
		return // see addService
	}

	prefixes := map[*types.Scope]string{} // by function
	for expr, typed := range p.TypesInfo.Types {
		options, isLiteral := expr.(*ast.CompositeLit)
		if !isLiteral || !strings.Contains(typed.Type.String(), "/prometheus.") {
			continue
		}
		if name := stringOf(p, field(options, "Name")); name != "" {
			n.addHostMetric(p, name, field(options, "ConstLabels"))
		} else if sum, isSum := field(options, "Name").(*ast.BinaryExpr); isSum {
			prefixes[p.Types.Scope().Innermost(sum.Pos())] = stringOf(p, sum.X)
		}
	}

	for range 2 { // the first round finds the functions that forward their own argument to a helper
		for expr := range p.TypesInfo.Types {
			call, isCall := expr.(*ast.CallExpr)
			if !isCall || len(call.Args) == 0 {
				continue
			}
			name, _ := call.Fun.(*ast.Ident)
			f, isFunc := p.TypesInfo.Uses[name].(*types.Func)
			if !isFunc || prefixes[f.Scope()] == "" {
				continue
			}
			metric := stringOf(p, call.Args[0])
			n.addHostMetric(p, prefixes[f.Scope()]+metric, nil)
			if metric == "" {
				prefixes[p.Types.Scope().Innermost(call.Pos())] = prefixes[f.Scope()]
			}
		}
	}
}

func (n names) addHostMetric(p *packages.Package, name string, labels ast.Expr) {
	n.add("metrics of a host", name)
	if labels, has := labels.(*ast.CompositeLit); has {
		for _, label := range labels.Elts {
			n.add("metrics of a host", name+"{"+stringOf(p, label.(*ast.KeyValueExpr).Key)+"}")
		}
	}
}

// field returns the value of a field in the literal of a struct, or nil.
func field(literal *ast.CompositeLit, name string) ast.Expr {
	for _, element := range literal.Elts {
		if pair, keyed := element.(*ast.KeyValueExpr); keyed && types.ExprString(pair.Key) == name {
			return pair.Value
		}
	}
	return nil
}

// stringOf returns the value of a constant string, or "".
func stringOf(p *packages.Package, expr ast.Expr) string {
	if value := p.TypesInfo.Types[expr].Value; value != nil && value.Kind() == constant.String {
		return constant.StringVal(value)
	}
	return ""
}
