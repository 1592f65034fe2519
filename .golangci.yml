# For editors, and for "make lint", which runs vet and staticcheck by themselves, on all modules.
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
