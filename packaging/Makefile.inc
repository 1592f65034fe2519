# Release targets, included by the Makefile.

DIST ?= dist

.PHONY: release repository examples release-url install

release: ## build a release in dist/: binaries, tar.gz, deb, rpm, container images, SBOM, packages of etcd, Ignition files, SHA256SUMS (MINISIGN_KEY=FILE signs it; PACK=amd64 and MINORS=3.6 build less)
	@packaging/changelog.sh '$(VERSION)' >/dev/null
	@VERSION='$(VERSION)' packaging/release.sh '$(DIST)'

repository: ## add the packages in dist/ to a signed repository for apt and dnf (URL=... GPG_KEY=...)
	@GPG_KEY='$(GPG_KEY)' packaging/repository.sh '$(URL)' '$(DIST)/repository' '$(DIST)'

release-url:
	@[ -n '$(RELEASE_URL)$(PROJECT_URL)' ] || { echo "the examples download a release: set RELEASE_URL to the URL at which you will serve $(DIST)" >&2; exit 1; }

examples: release-url ## build the binaries and Ignition files that hosts download, and fill in the examples in dist/contrib (RELEASE_URL=... where you will serve dist/; DISCOVERY_URL=...)
	@VERSION='$(VERSION)' DISCOVERY_URL='$(DISCOVERY_URL)' packaging/examples.sh '$(DIST)'

install: build ## install the files of the packages below DESTDIR
	@go build -ldflags '-s -w $(ENTRY)' -o $(BINARY)-generator ./generator/command
	@DESTDIR='$(DESTDIR)' packaging/install.sh $(BINARY) $(BINARY)-generator

.PHONY: extensions
extensions: release ## build images of etcd and elastic-etcd for systemd-sysext (URL=... GPG_KEY=... for updates)
	@VERSION='$(VERSION)' DIST='$(DIST)' GPG_KEY='$(GPG_KEY)' packaging/sysext.sh '$(URL)'

.PHONY: publish
publish: release extensions ## build all files of a public release in dist/, also the images (MINISIGN_KEY=FILE signs them)
	@cd '$(DIST)/extensions' && cut -c 67- SHA256SUMS | xargs cp -t ..
	@packaging/sums.sh '$(VERSION)' '$(DIST)'
