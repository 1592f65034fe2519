# Sets $project_url from $PROJECT_URL, the address of the project's repository, which the workflow "release" fills in.
# There is no default: without it, a build points only to the installed manual. Scripts source this file.
project_url=${PROJECT_URL:-}

# The address is written into JSON, units and scripts of sed without escaping.
if [ -n "$project_url" ] && ! printf '%s\n' "$project_url" | grep -qxE 'https?://[A-Za-z0-9._~:/-]*[A-Za-z0-9]'; then
    echo "PROJECT_URL is $project_url, but must look like https://github.com/OWNER/elastic-etcd" >&2
    exit 1
fi

# Prints where hosts download the files of a release: $RELEASE_URL, or else the repository's release, or else nothing.
release_url() { # version
    printf '%s' "${RELEASE_URL:-${project_url:+$project_url/releases/download/$1}}" | sed 's|/$||'
}

# Runs sed to add the address after the manual page that a unit names, because some hosts have no manual pages.
add_project_url() { # OPTION... FILE...
    sed "s|^Documentation=man:elastic-etcd.*|&${project_url:+ $project_url}|" "$@"
}
