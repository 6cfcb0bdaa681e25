FROM demo:1
VOLUME /var/spool
