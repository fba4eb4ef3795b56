"""Everyday questions about prices, percent and interest, with random numbers and answers by program.

A model wrote the templates. Those for development and those for the test are different ones.
"""

import re
from collections.abc import Callable, Iterator, Mapping
from decimal import ROUND_HALF_UP, Decimal
from itertools import cycle
from random import Random

from quorum.problems import ProblemRow

Templates = Mapping[str, Callable[..., Decimal]]
_RANGE = re.compile(r"\{([\d.]+)-([\d.]+)\}")  # a number gets as many decimals as the lower limit has

DEVELOPMENT: Templates = {
    "A jacket costs ${80.00-400}. It is {12-45}% off, and sales tax is {5.00-9}%. What do I pay?":
        lambda price, off, tax: price * (1 - off / 100) * (1 + tax / 100),
    "I put ${1500-20000} into an account at {2.0-6}%, compounded yearly. How much is there after {3-12} years?":
        lambda amount, rate, years: amount * (1 + rate / 100) ** years,
    "Our dinner cost ${90.00-400}. We add a tip of {15-22}% and split it among {3-9} people. What does each pay?":
        lambda bill, tip, people: bill * (1 + tip / 100) / people,
    "I drive {300-2000} miles at {21-39} miles per gallon. Gas is ${3.00-5} a gallon. What does the trip cost?":
        lambda miles, mileage, price: miles / mileage * price,
    "A shop buys {120-900} mugs at ${2.00-5} each and sells them all at ${7.00-14} each. What is its profit?":
        lambda count, cost, price: count * (price - cost),
    "What is the simple interest on ${2000-30000} at {3.00-9}% a year for {7-40} months?":
        lambda amount, rate, months: amount * rate / 100 * months / 12,
    "A car worth ${15000-45000} loses {9-19}% of its value each year. What is it worth after {3-7} years?":
        lambda value, rate, years: value * (1 - rate / 100) ** years,
    "I paid ${200.00-1500} for a phone, including {6.0-21}% tax. What was the price before tax?":
        lambda paid, tax: paid / (1 + tax / 100),
    "I earn ${17.00-42} an hour and worked {120-190} hours. {14.0-29}% is withheld. What is my take-home pay?":
        lambda wage, hours, tax: wage * hours * (1 - tax / 100),
    "A floor measures {11.0-25} by {9.0-18} feet. Tiles cost ${2.00-9} per square foot. What do the tiles cost?":
        lambda length, width, price: length * width * price,
    "How much interest does ${3000-25000} earn in {2-6} years at {2.0-6}% a year, compounded monthly?":
        lambda amount, years, rate: amount * (1 + rate / 1200) ** (12 * years) - amount,
    "We used {400-1500} kWh at ${0.110-0.29} per kWh, and the fixed fee is ${9.00-25}. How much is the bill?":
        lambda used, price, fee: used * price + fee,
    "I bought {35-400} shares at ${40.00-90} and sold them at ${20.00-39}. How much did I lose?":
        lambda count, bought, sold: count * (bought - sold),
}  # fmt: skip
TEST: Templates = {
    "My rent is ${900-2800} a month and goes up by {2.0-8}%. How much will I then pay in a year?":
        lambda rent, rate: 12 * rent * (1 + rate / 100),
    "A hotel room is ${89.00-290} a night plus {8.0-16}% tax. What do {3-14} nights cost?":
        lambda price, tax, nights: price * (1 + tax / 100) * nights,
    "A certificate of deposit pays {3.00-5}% a year, compounded annually. What does ${4000-50000} become in "
    "{3-9} years?":
        lambda rate, amount, years: amount * (1 + rate / 100) ** years,
    "One euro costs ${1.040-1.19}. I buy {350-4000} euros, and the bank adds a fee of {1.0-3}%. What do I pay?":
        lambda price, euros, fee: price * euros * (1 + fee / 100),
    "A house sells for ${180000-750000}. The agent takes {2.00-6}%, and other costs are ${2000-9000}. What is left?":
        lambda price, rate, costs: price * (1 - rate / 100) - costs,
    "I buy {1.00-5} pounds of salmon at ${9.00-17} a pound and {2.00-7} pounds of apples at ${1.00-3} a pound. "
    "What is the total?":
        lambda salmon, salmon_price, apples, apple_price: salmon * salmon_price + apples * apple_price,
    "A sofa costs ${900-1300} in cash, or {24-36} monthly payments of ${56.00-79}. How much more are the payments?":
        lambda cash, count, payment: count * payment - cash,
    "My salary of ${38000-95000} rises by {2.0-5}% this year and by {2.0-5}% next year. What is it then?":
        lambda salary, first, second: salary * (1 + first / 100) * (1 + second / 100),
    "After a discount of {12-38}%, a bicycle costs ${300.00-1400}. What was the original price?":
        lambda off, price: price / (1 - off / 100),
    "My credit card balance is ${800.00-9000} at {17.00-29}% a year. What is the interest for one month?":
        lambda balance, rate: balance * rate / 1200,
    "Groceries cost us ${450-1200} a month. With {2.0-6}% inflation a year, what will a month cost in {4-12} years?":
        lambda cost, rate, years: cost * (1 + rate / 100) ** years,
    "A caterer charges ${28.00-85} per guest plus a service charge of {12-22}%. What do {65-240} guests cost?":
        lambda price, rate, guests: price * (1 + rate / 100) * guests,
    "A theater sold {230-900} tickets at ${18.00-45} and {110-400} tickets at ${8.00-17}. How much did it take in?":
        lambda full, full_price, reduced, reduced_price: full * full_price + reduced * reduced_price,
    "Our home is assessed at ${150000-600000}, and property tax is {0.80-2.4}% a year. How much is that per month?":
        lambda value, rate: value * rate / 1200,
    "I borrow ${3000-18000} for {2-6} years at {4.0-11}% simple interest. How much do I repay in total?":
        lambda amount, years, rate: amount * (1 + years * rate / 100),
    "A van costs ${39.00-95} a day and ${0.30-0.95} a mile. What do I pay for {3-9} days and {210-1400} miles?":
        lambda daily, per_mile, days, miles: daily * days + per_mile * miles,
    "A TV is listed at ${450.00-2200}. It is {15-35}% off, and a coupon takes {5-15}% off the reduced price. "
    "What is the final price?":
        lambda price, first, second: price * (1 - first / 100) * (1 - second / 100),
    "I need ${10000-60000} in {4-10} years. How much must I invest today at {3.0-7}%, compounded yearly?":
        lambda goal, years, rate: goal / (1 + rate / 100) ** years,
    "My base pay is ${1800-3500}, plus {2.0-8}% of my sales. I sold goods for ${21000-98000}. What do I earn?":
        lambda base, rate, sales: base + sales * rate / 100,
    "A new roof costs ${41000-99000}. Insurance pays {21-48}%, and {13-37} owners share the rest equally. "
    "What does each owner pay?":
        lambda cost, rate, owners: cost * (1 - rate / 100) / owners,
    "A fund of ${8000-70000} gains {6.0-24}% in one year and loses {4.0-18}% in the next. What is it worth now?":
        lambda value, gain, loss: value * (1 + gain / 100) * (1 - loss / 100),
    "If {120-290} gallons of heating oil cost ${700.00-990}, what do {310-680} gallons cost?":
        lambda gallons, cost, wanted: cost / gallons * wanted,
    "A savings account pays {2.0-6}% a year, compounded quarterly. I deposit ${1200-15000}. What is my balance "
    "after {2-7} years?":
        lambda rate, amount, years: amount * (1 + rate / 400) ** (4 * years),
    "We have {1200-9000} subscribers who pay ${4.00-19} each. The app store keeps {12-30}%. How much do we get?":
        lambda count, price, rate: count * price * (1 - rate / 100),
    "Our budget is ${60000-90000}. We order {23-48} laptops at ${650.00-1100} each. How much of the budget remains?":
        lambda budget, count, price: budget - count * price,
}  # fmt: skip


def questions(templates: Templates, name: str) -> Iterator[ProblemRow]:
    """An endless series, in which the templates take turns."""
    random = Random(name)
    for number, (template, formula) in enumerate(cycle(templates.items())):
        ranges = _RANGE.findall(template)
        values = [Decimal(random.uniform(float(low), float(high))).quantize(Decimal(low)) for low, high in ranges]
        yield ProblemRow(
            id=f"{name}-{number}",
            problem=_RANGE.sub("{:,}", template).format(*values) + " Round to the nearest cent.",
            expected_answer=str(formula(*values).quantize(Decimal("0.01"), ROUND_HALF_UP)),
        )
