FROM base:1
COPY --exclude=**/*.log --exclude=**/sub dir /filtered
