FROM base:1
CMD ['single', 'quotes']
