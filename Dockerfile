# Builds Keelson and runs the store of `./dev cluster`, on any computer with Docker: see README.md.
# This image contains the compiler and the sources. `./dev image` makes the image for production.
FROM debian:13
ARG KEELSON_JOBS
WORKDIR /keelson
COPY . .
RUN ./dev cluster --smoke && ccache --clear && rm -rf /var/lib/apt/lists/*
ENV PATH=/keelson/build/release/bin:$PATH
CMD ["python3", "deploy/cluster.py", "--bin", "build/release/bin"]
