# Sets $version and $epoch, the time of all files in a build, from $VERSION and $SOURCE_DATE_EPOCH, or else from the
# commit. Scripts source it in the root of the repository.
#
# An unpacked source archive has no .git, and git would describe any repository that contains the directory.
if [ -e .git ]; then
    version=${VERSION:-$(git describe --tags --match 'v[0-9]*' --always --dirty)}
    epoch=${SOURCE_DATE_EPOCH:-$(git log -1 --no-show-signature --format=%ct)}
else
    version=${VERSION:-dev}
    epoch=${SOURCE_DATE_EPOCH:-$(stat -c %Y go.mod)} # git archive dates files by the commit
fi
