import time

while True:
    print("billing a customer")
    time.sleep(0.3)
