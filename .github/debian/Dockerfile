# The system that the workflows test on. GitHub's runners have Ubuntu, which lacks Debian's chromium and firefox-esr.
# Debian 12 has no micromamba, and its Node.js, JDK, Maven and Python are too old.
FROM node:26-bookworm-slim AS node
FROM maven:3.10-eclipse-temurin-25 AS maven
FROM python:3.15-slim-bookworm AS python
FROM mambaorg/micromamba:2 AS micromamba

FROM golang:1.27-bookworm
COPY --from=node /usr/local/ /usr/local/
COPY --from=python /usr/local/ /usr/local/
COPY --from=maven /opt/java/openjdk/ /opt/java/openjdk/
COPY --from=maven /usr/share/maven/ /opt/maven/
COPY --from=micromamba /bin/micromamba /usr/local/bin/
ENV LANG=C.UTF-8 JAVA_HOME=/opt/java/openjdk PATH=/opt/java/openjdk/bin:/opt/maven/bin:$PATH
RUN ldconfig # registers libpython
COPY run /opt/.ci/run
# The last packages are for `make k8s-test`, `make js-sound` and `make bench-smoke`. .ci/run leaves them out, because
# containerd, PulseAudio and Kamailio would start services.
RUN bash /opt/.ci/run install \
  && apt-get install -q -y --no-install-recommends containerd runc containernetworking-plugins iptables \
    pulseaudio espeak-ng kamailio kamailio-websocket-modules
# The tests run as root, but the checkout belongs to the runner's user.
RUN git config --system safe.directory '*'
