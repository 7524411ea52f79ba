FROM scratch
COPY . /
CMD ["/bin/sleep", "2147483647"]
