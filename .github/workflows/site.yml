# Publishes the manual on GitHub Pages. In the repository's settings, the source of Pages must be "GitHub Actions".
# The job that runs the build tools has no permission to write.
name: Site

on:
  push:
    branches: [main]
  workflow_dispatch:

permissions:
  contents: read

concurrency: site

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: read
      pages: read
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - id: pages
        uses: actions/configure-pages@v6
      - run: .github/debian/run make site-test "SITE_BASE=$BASE_PATH/"
        env:
          BASE_PATH: ${{ steps.pages.outputs.base_path }} # empty with a custom domain
      - uses: actions/upload-pages-artifact@v5
        with:
          path: site/.vitepress/dist

  publish:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      pages: write
      id-token: write # proves to Pages which branch the files come from
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    steps:
      - id: deploy
        uses: actions/deploy-pages@v5
