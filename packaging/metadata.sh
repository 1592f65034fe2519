# The copyright file and the changelog that distributions expect in a package. Scripts source this file, and set $epoch.
# Whoever publishes the packages sets $MAINTAINER to "NAME <ADDRESS>".
export MAINTAINER="${MAINTAINER:-elastic-etcd}"

copyright() { # project, and the directory of its licences
    cat <<END
Copyright $(date -u -d "@$epoch" +%Y) The $1 Authors

Licensed under the Apache License, Version 2.0. On Debian, its text is in
/usr/share/common-licenses/Apache-2.0.

The licences and notices of the libraries that are linked statically are in
$2/THIRD-PARTY-LICENSES.
END
}

deb_changelog() { # package version text
    case $MAINTAINER in *'>') signature=$MAINTAINER ;; *) signature="$MAINTAINER <>" ;; esac
    printf '%s (%s) unstable; urgency=medium\n\n  * %s\n\n -- %s  %s\n' \
        "$1" "$2" "$3" "$signature" "$(LC_ALL=C date -u -R -d "@$epoch")" | gzip -9n
}

rpm_changelog() { # version text: prints the input for nfpm
    cat <<END
- semver: "$1"
  date: $(date -u -d "@$epoch" +%FT%TZ)
  packager: |-
    $MAINTAINER
  changes: [{note: "$2"}]
END
}
