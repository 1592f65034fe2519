package unitfile

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"github.com/coreos/go-systemd/v22/unit"

	"github.com/sttts/elastic-etcd/joiner"
)

// shellEscaper escapes for double quotes, which a POSIX shell and systemd's
// EnvironmentFile= read alike.
var shellEscaper = strings.NewReplacer(`\`, `\\`, `"`, `\"`, `$`, `\$`, "`", "\\`")

func renderEnv(settings []joiner.Setting, export bool) []byte {
	var b bytes.Buffer
	for _, s := range settings {
		if export {
			b.WriteString("export ")
		}
		fmt.Fprintf(&b, "%s=\"%s\"\n", Variable(s.Flag), shellEscaper.Replace(s.Value))
	}
	return b.Bytes()
}

func renderFlags(settings []joiner.Setting) []byte {
	words := make([]string, len(settings))
	for i, s := range settings {
		words[i] = "-" + s.Flag + "=" + s.Value
	}
	return []byte(strings.Join(words, " ") + "\n")
}

func renderJSON(settings []joiner.Setting) ([]byte, error) {
	var b bytes.Buffer
	for i, s := range settings {
		value, err := jsonString(s.Value)
		if err != nil {
			return nil, fmt.Errorf("render %s: %w", s.Flag, err)
		}
		separator := ",\n  "
		if i == 0 {
			separator = "{\n  "
		}
		fmt.Fprintf(&b, "%s%q: %s", separator, s.Flag, value)
	}

	b.WriteString("\n}\n")
	return b.Bytes(), nil
}

func jsonString(s string) (string, error) {
	var b strings.Builder
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	err := e.Encode(s)
	return strings.TrimSuffix(b.String(), "\n"), err
}

// unitEscaper escapes a quoted word of a unit file. systemd expands specifiers after it removes the
// quotes, so only %% protects a percent sign. Environment= does not expand $. Values that cannot be
// escaped have been rejected earlier: see whyUnrepresentable.
var unitEscaper = strings.NewReplacer(`\`, `\\`, `"`, `\"`, `%`, `%%`)

// bootstrapFlags are the flags whose variables the drop-in unsets, because they would override the
// configuration. This is what each would do to etcd 2.3 to 3.7 if it were inherited:
//   - discovery, discovery-srv, discovery-token, discovery-endpoints: fatal together with a
//     static cluster, or ignored if this etcd lacks that protocol. discovery-srv-name
//     and discovery-proxy only have an effect with them.
//   - discovery-fallback: "proxy" is fatal since 3.6, even without discovery.
//   - proxy: up to 3.5 a fresh etcd becomes a proxy, and the added member never starts.
//   - initial-cluster, initial-cluster-token: no effect on a resume. But etcd 2.3 fails
//     on a list that does not parse.
//   - force-new-cluster: removes all other members from the data.
//   - config-file: etcd 3 ignores all other settings, and silently bootstraps a new cluster.
//     Once the variable is unset, etcd lacks the TLS and listener settings of that file. That
//     is less harmful, and the operator notices it, because no client can connect.
//
// data-dir and wal-dir are not in the list, because etcd must still find its WAL at the path that the unit
// sets.
var bootstrapFlags = []string{
	"discovery", "discovery-srv", "discovery-srv-name", "discovery-proxy", "discovery-fallback",
	"discovery-token", "discovery-endpoints", "proxy",
	"initial-cluster", "initial-cluster-token", "force-new-cluster", "config-file",
}

// RequiresSection is the beginning of a drop-in with Options.Requires.
const RequiresSection = "[Unit]\nAfter=elastic-etcd.service\nRequires=elastic-etcd.service\n"

// renderDropIn returns a drop-in. It escapes the values itself, because go-systemd's serializer does not.
// It adds UnsetEnvironment=, which removes inherited variables, even those of an EnvironmentFile=.
func renderDropIn(settings []joiner.Setting, o Options) ([]byte, error) {
	var options []*unit.UnitOption
	set := map[string]bool{}
	for _, s := range settings {
		set[s.Flag] = true
		if o.EnvironmentFile == "" || (o.HidesOnlyToken && s.Flag != "initial-cluster-token") {
			options = append(options, unit.NewUnitOption("Service", "Environment", `"`+unitEscaper.Replace(Variable(s.Flag)+"="+s.Value)+`"`))
		}
	}

	if o.EnvironmentFile != "" {
		path, err := unitPath(o.EnvironmentFile)
		if err != nil {
			return nil, err
		}
		options = append(options, unit.NewUnitOption("Service", "EnvironmentFile", path))
	}

	var unset []string
	for _, flag := range bootstrapFlags {
		if !set[flag] {
			unset = append(unset, Variable(flag))
		}
	}

	options = append(options, unit.NewUnitOption("Service", "UnsetEnvironment", strings.Join(unset, " ")))
	b, err := io.ReadAll(unit.Serialize(options))
	if err != nil {
		return nil, fmt.Errorf("serialize the drop-in: %w", err)
	}

	if o.Requires {
		b = append([]byte(RequiresSection+"\n"), b...)
	}

	return b, nil
}

// unitPath escapes a path for EnvironmentFile=. That setting supports no quotes, and a wildcard would
// match other files.
func unitPath(path string) (string, error) {
	why := whyUnrepresentable(path)
	plainAbsolute := strings.HasPrefix(path, "/") && !strings.ContainsAny(path, " *?[\\")
	if why == "" && !plainAbsolute {
		why = "want an absolute path without spaces, wildcards and backslashes"
	}
	if why != "" {
		return "", fmt.Errorf("the path %s cannot be an EnvironmentFile=: %s", quoteTruncated(path), why)
	}
	return strings.ReplaceAll(path, "%", "%%"), nil
}

// RenderNoProxy returns the lines that set NO_PROXY in both spellings. They can follow the output of
// Render. Only Env and DropIn can set a variable.
func RenderNoProxy(f Format, value string, o Options) (lines []byte, err error) {
	if why := whyUnrepresentable(value); why != "" {
		return nil, fmt.Errorf("NO_PROXY cannot be printed as %s: the value %s: %s", f, quoteTruncated(value), why)
	}

	for _, name := range []string{"NO_PROXY", "no_proxy"} {
		switch {
		case f == DropIn:
			lines = fmt.Appendf(lines, "Environment=\"%s=%s\"\n", name, unitEscaper.Replace(value))
		case f != Env:
			return nil, fmt.Errorf("-o %s cannot set a variable", f)
		case o.Export:
			lines = fmt.Appendf(lines, "export %s=\"%s\"\n", name, shellEscaper.Replace(value))
		default:
			lines = fmt.Appendf(lines, "%s=\"%s\"\n", name, shellEscaper.Replace(value))
		}
	}

	return lines, nil
}
