# For "make golangci" and for editors. "make check" runs vet and staticcheck by themselves.
version: "2"
linters:
  default: standard # errcheck, govet, ineffassign, staticcheck, unused
  enable: [errorlint, misspell]
  settings:
    staticcheck:
      checks: [all, -QF*] # quick fixes are offers for an editor
    errcheck:
      exclude-functions:
        - (*go.etcd.io/bbolt.Tx).Rollback
        - (*bufio.Writer).Write # Flush returns the error
        - (*bufio.Writer).WriteString
  exclusions:
    presets: [std-error-handling]
    rules:
      - path: _test\.go|/storetest/
        linters: [errcheck, errorlint]
formatters:
  enable: [gofmt]
