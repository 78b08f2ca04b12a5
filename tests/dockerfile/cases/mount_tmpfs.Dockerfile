FROM base:1
RUN --mount=type=tmpfs,target=/scratch touch /scratch/file && ls /scratch > /seen
