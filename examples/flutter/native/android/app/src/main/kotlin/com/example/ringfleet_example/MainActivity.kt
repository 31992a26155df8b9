package com.example.ringfleet_example

import com.ringfleet.callscreen.RingfleetActivity

class MainActivity : RingfleetActivity()
