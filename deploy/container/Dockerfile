# One archive centre's node, and nothing else. The context is what deploy/packages/build has made: see README.md.
FROM scratch
ARG ARCH=amd64
COPY ${ARCH}/ /usr/bin/
COPY --chown=65532:65532 empty/ /
USER 65532:65532
VOLUME /var/lib/dengbei
ENV DENGBEI_CONFIG=/etc/dengbei/node.yaml
EXPOSE 7400/tcp 7401/tcp 7401/udp 7443/tcp
ENTRYPOINT ["/usr/bin/dengbei"]
CMD ["node", "run"]
