# The package of what the script ocr makes. It needs nothing from the network, and a node finds it by its next start.
name: dengbei-ocr
arch: ${ARCH}
version: ${VERSION}
version_schema: none
section: admin
maintainer: The dengbei developers
description: Chinese OCR for dengbei, with the PP-OCRv4 models and ONNX Runtime
license: Apache-2.0 AND MIT
contents:
  - {src: "${STAGE}/ocr/dengbei-ocr", dst: /usr/lib/dengbei-ocr/dengbei-ocr, expand: true, file_info: {mode: 0755}}
  - {src: "${STAGE}/ocr/*.*", dst: /usr/lib/dengbei-ocr/, expand: true, file_info: {mode: 0644}}
  - {src: ../lib/dengbei-ocr/dengbei-ocr, dst: /usr/bin/dengbei-ocr, type: symlink}
  - {src: deploy/packages/ocr-copyright, dst: /usr/share/doc/dengbei-ocr/copyright, file_info: {mode: 0644}}
  - {src: LICENSE, dst: /usr/share/doc/dengbei-ocr/LICENSE, file_info: {mode: 0644}}
overrides:
  deb: {depends: ["libc6 (>= ${GLIBC})", libstdc++6]}
  rpm: {depends: ["glibc >= ${GLIBC}", libstdc++]}
deb: {signature: {key_file: "${DENGBEI_SIGNING_KEY}"}}
rpm: {buildhost: dengbei, signature: {key_file: "${DENGBEI_SIGNING_KEY}"}}
