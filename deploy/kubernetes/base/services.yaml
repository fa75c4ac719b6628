# Gives each pod the DNS name that the other nodes use to reach it.
apiVersion: v1
kind: Service
metadata:
  name: ringtide-nodes
spec:
  clusterIP: None
  # The seeds must resolve each other's names before they can become ready.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: ringtide
    app.kubernetes.io/component: node
  ports:
    - { name: http, port: 18080, targetPort: http }
---
# Routes clients to a ready node.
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
    - { name: http, port: 18080, targetPort: http }
    - { name: influx, port: 8086, targetPort: influx }
    - { name: mqtt, port: 1883, targetPort: mqtt }
