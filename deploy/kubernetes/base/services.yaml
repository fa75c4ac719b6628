# Gives each pod the name by which the others know it.
apiVersion: v1
kind: Service
metadata:
  name: ringtide-nodes
spec:
  clusterIP: None
  # Seeds need each other's names to become ready.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: ringtide
    app.kubernetes.io/component: node
  ports:
    - { name: http, port: 18080, targetPort: http }
---
# Leads clients to a node that is ready.
apiVersion: v1
kind: Service
metadata:
  name: ringtide
spec:
  selector:
    app.kubernetes.io/name: ringtide
    app.kubernetes.io/component: node
  ports:
    - { name: clients, port: 55560, targetPort: clients }
    - { name: iotdb, port: 6667, targetPort: iotdb }
