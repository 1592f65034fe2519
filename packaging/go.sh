# Selects a Go with security fixes, because its TLS and HTTP are compiled into what we package. go.mod names only the
# oldest release that works, so that "make demo" and "make test" download no other. Scripts source this file.
# With ALLOW_OLD_GO=yes, the installed Go is used anyway. The tests set that, because another Go would compile everything again.
go_installed=$(cd / && go env GOVERSION | sed 's/^[a-z ]*go\([0-9.]*\).*/\1/')
go_patched=1.27.5

go_can_switch() {
    case $(cd / && go env GOTOOLCHAIN) in
    *auto | *path) GOTOOLCHAIN=go$go_patched go version >/dev/null ;;
    *) return 1 ;;
    esac
}

go_oldest=$(printf '%s\n' "$go_installed" "$go_patched" | sort -V | head -n 1)
if [ "$go_oldest" != "$go_patched" ] && [ "${ALLOW_OLD_GO:-}" != yes ]; then
    if ! go_can_switch; then
        echo "the packages need the security fixes of Go $go_patched, but this is Go $go_installed" >&2
        echo "what to do: install Go $go_patched or later, or let Go download it: export GOTOOLCHAIN=auto" >&2
        echo "for a trial, you can do without these fixes: export ALLOW_OLD_GO=yes" >&2
        exit 1
    fi
    export GOTOOLCHAIN="go$go_patched"
fi
