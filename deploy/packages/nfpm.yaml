# What the script build packs. Neither the configuration nor the data belong to the package: no upgrade asks about them, and no purge removes them.
name: dengbei
arch: ${ARCH}
version: ${VERSION}
version_schema: none
section: admin
maintainer: The dengbei developers
description: Registration and backup of archival records between archive centres
license: Apache-2.0
contents:
  - {src: "${PROGRAMS}/*", dst: /usr/bin/, expand: true, file_info: {mode: 0755}}
  - {src: "${STAGE}/units/*", dst: /usr/lib/systemd/system/, expand: true, file_info: {mode: 0644}}
  - {src: "${STAGE}/node.yaml", dst: /usr/share/dengbei/node.yaml, expand: true}
  - {src: "${STAGE}/dengbei-verify.exe", dst: /usr/share/dengbei/dengbei-verify.exe, expand: true, file_info: {mode: 0644}} # for offline sets
  - {src: "${STAGE}/doc", dst: /usr/share/doc/dengbei, type: tree, expand: true}
  - {src: "${STAGE}/man/*", dst: /usr/share/man/man1/, expand: true}
  - {src: "${STAGE}/bash", dst: /usr/share/bash-completion/completions/dengbei, expand: true}
  - {src: "${STAGE}/zsh", dst: /usr/share/zsh/vendor-completions/_dengbei, expand: true, packager: deb}
  - {src: "${STAGE}/zsh", dst: /usr/share/zsh/site-functions/_dengbei, expand: true, packager: rpm}
  - {src: "${STAGE}/fish", dst: /usr/share/fish/vendor_completions.d/dengbei.fish, expand: true}
scripts:
  postinstall: deploy/packages/installed.sh
  preremove: deploy/packages/removing.sh
overrides:
  deb: {depends: [passwd], recommends: [dengbei-ocr, fonts-wqy-microhei, xorriso], suggests: [fonts-arphic-uming, fonts-arphic-ukai, tesseract-ocr-chi-sim, libreoffice-writer, libreoffice-calc, libreoffice-impress, ghostscript]}
  rpm: {depends: [/usr/sbin/useradd], recommends: [dengbei-ocr, wqy-microhei-fonts, xorriso]}
deb: {signature: {key_file: "${DENGBEI_SIGNING_KEY}"}}
rpm: {buildhost: dengbei, signature: {key_file: "${DENGBEI_SIGNING_KEY}"}}
