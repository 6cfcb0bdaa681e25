ARG REGISTRY=docker.io
FROM ${REGISTRY}/library/python:3.11
ENV PYTHONUNBUFFERED=1
WORKDIR /app
COPY requirements.txt .
RUN pip install --no-cache-dir --disable-pip-version-check -r requirements.txt
COPY *.py ./
CMD ["gunicorn", "--bind", "0.0.0.0:8000", "--preload", "web:application"]
