"""The lab of machines: hosts as QEMU guests. See README.md."""
