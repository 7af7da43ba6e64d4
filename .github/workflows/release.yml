# Builds and tests the files of a tag, and attaches them to a draft. See docs/releasing.md.
name: release

on:
  push:
    tags: ['v*']

permissions:
  contents: read

jobs:
  build:
    # This image has buildah, dpkg-deb, helm and Docker.
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          # The Debian package contains this Node.js. The image has the same major version.
          node-version: 26
      - name: The tag names the version
        run: test "$GITHUB_REF_NAME" = "v$(node -p 'require("./package.json").version')"
      - run: npm ci
      - run: npm test
      - run: npm run release
      - name: Install and run the packed files
        run: npx jest test/services/release --selectProjects services --testNamePattern 'the packed files'
        env:
          RELEASE: dist/release
      - name: Run the image
        run: |
          docker load --input dist/release/azimuth-image-*.tar
          docker run --detach --publish 9004:9004 "localhost/azimuth:${GITHUB_REF_NAME#v}"
          curl --fail --retry 30 --retry-delay 1 --retry-all-errors http://127.0.0.1:9004/readyz
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: dist/release

  # Only this job may write, and it runs no code from npm.
  draft:
    needs: build
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: release
      - run: gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --draft --verify-tag --notes 'See CHANGELOG.md.' ./*
        env:
          GH_TOKEN: ${{ github.token }}
