package unitfile

import (
	"fmt"
)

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
