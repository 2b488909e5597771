#!/bin/sh
# Before a removal, which dpkg calls "remove" and rpm "0"; an upgrade comes here too.
set -e
case $1 in
remove | 0) [ ! -d /run/systemd/system ] || systemctl disable --now dengbei.service dengbei-agent.service dengbei-clock.service ;;
esac
