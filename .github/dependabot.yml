version: 2
updates:
  - package-ecosystem: gomod
    directories: ["/", "/e2e", "/e2e/raftsim", "/contrib/check"]
    schedule:
      interval: weekly
  - package-ecosystem: npm
    directory: "/site"
    schedule:
      interval: monthly
  - package-ecosystem: github-actions
    directory: "/"
    schedule:
      interval: monthly
