#!/bin/sh
# man.sh DIRECTORY: makes the manual pages in DIRECTORY/man* from pages of docs/, with
# go-md2man. A terminal has no room for tables: they become lists of terms. Each command
# has a page of its own, which "man elastic-etcd status" finds.
set -eu
to=$1
cd "$(dirname "$0")/.."
date=$(date -u -d "@${SOURCE_DATE_EPOCH:-$(date +%s)}" +%F)
tools=$(mktemp -d)
trap 'rm -rf "$tools"' EXIT
GOBIN=$tools go install github.com/cpuguy83/go-md2man/v2@v2.0.7

body() { # the page without its title and without links to other pages
    # The text of a link may span lines, so the first sed reads the whole page at once.
    sed -E -e ':all' -e '$!{N; b all' -e '}' -e 's/\[([^][]*)\]\([^):]*\)/\1/g' | sed -E -e '1d; /^<!--/d; /^Next: /d' \
        -e 's/commands\.md/**elastic-etcd**(8)/; s/strategies\.md/**elastic-etcd**(7)/; s/configuration\.md/**elastic-etcd.conf**(5)/' | awk '
        /^- / && last ~ /^[^- ]/ { print "" }
        { last = $0 }
        /^```/ { code = !code }
        /^## [^`]*$/ && !code { $0 = toupper($0) }
        !/^\|/ || code { table = 0; print; next }
        /^\|-/ { next }
        { sub(/^\| /, ""); n = split($0, cell, / \|( |$)/) - 1 }
        !table { for (i in cell) title[i] = cell[i]; table = 1; next }
        {
            more = ""
            for (i = 2; i < n; i++) if (cell[i] != "") more = more ", " title[i] " " cell[i]
            text = "\n" cell[1] "\n:   " cell[n] (more ? " (" substr(more, 3) ")" : "")
            gsub(/\\\|/, "|", text)
            print text
        }'
}

page() { # NAME SECTION ABOUT, from standard input
    mkdir -p "$to/man$2"
    {
        printf '%% %s %s %s elastic-etcd\n\n# NAME\n\n%s - %s\n\n# DESCRIPTION\n' "$1" "$2" "$date" "$1" "$3"
        body
        printf '\n# SEE ALSO\n\n**elastic-etcd**(8), **elastic-etcd.conf**(5), **elastic-etcd**(7)\n\nPages that are named *.md are in /usr/share/doc/elastic-etcd/docs.\n'
    } | "$tools/go-md2man" -out "$to/man$2/$1.$2"
    # No hyphenation, no justification, which fails for a long path, and dashes that can be copied to a shell.
    sed -i -e '1s/.*/.nr HY 0\n.ds AD l/' -e '/^\.TH /a .ad l' -e '/^\./!s/\\*-/\\-/g' "$to/man$2/$1.$2"
}

# The reference of a command with its subcommands, and that of the program without them.
# The page of the program describes the global and the shared options.
verb() {
    awk -v name="$1" '/^## |^<!-- end/ { on = $0 ~ "^## `elastic-etcd " name "[` ]" } on' docs/reference/commands.md |
        sed -E 's/\]\(#(elastic-etcd|shared-options)\):/& see **elastic-etcd**(8) for/'
}
program() {
    awk '/^## |^<!-- end/ { off = /^## `elastic-etcd / } !off' docs/reference/commands.md |
        sed 's/^This page lists .*/Each command has its own page, such as **elastic-etcd-status**(8)./'
}

program | page elastic-etcd 8 'set up, operate and recover etcd clusters'
program | sed -n '/^| command/,/^$/s/^| `\(.*\)` | \(.*\) |$/\1 \2/p' | while read -r name about; do
    verb "$name" | page "elastic-etcd-$name" 8 "$about"
done
page elastic-etcd 7 'what may change in a cluster of etcd, and what never does' <docs/internals/strategies.md
page elastic-etcd.conf 5 'configuration of a host with etcd' <docs/reference/configuration.md
