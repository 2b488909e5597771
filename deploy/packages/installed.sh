#!/bin/sh
# After an installation or an upgrade. A new node is not started: its first start begins the set-up.
set -e
getent group dengbei >/dev/null || groupadd --system dengbei
getent passwd dengbei >/dev/null || useradd --system --gid dengbei --home-dir /var/lib/dengbei --shell /bin/false dengbei
getent group dengbei-render >/dev/null || groupadd --system dengbei-render
getent passwd dengbei-render >/dev/null || useradd --system --gid dengbei-render --home-dir / --shell /bin/false dengbei-render
install -d -m 0700 -o dengbei -g dengbei /var/lib/dengbei
[ -e /etc/dengbei/node.yaml ] || install -D -m 0640 -g dengbei /usr/share/dengbei/node.yaml /etc/dengbei/node.yaml
if [ -d /run/systemd/system ]; then
	systemctl daemon-reload
	systemctl try-restart dengbei.service dengbei-agent.service
fi
