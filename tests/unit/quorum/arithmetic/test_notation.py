"""A question's numbers are rewritten only where their meaning is certain."""

from decimal import Decimal

import pytest

from quorum.arithmetic.notation import in_model_notation, notation_note
from quorum.arithmetic.numerals import given_values


@pytest.mark.parametrize(
    ("question", "changes"),
    [
        ("cobro 1.436,50 € en cada una de mis 14 pagas", {"1.436,50": "1436.50"}),
        ("What is 12% of 1 436,50?", {"1 436,50": "1436.50"}),
        ("I paid €9,50 and 1.200 € more.", {"9,50": "9.50", "1.200": "1200"}),
        ("How much do 3,4 kg cost?", {"3,4": "3.4"}),
        ("gaszähler von 12.487 auf 13.652, zahl 0,9533", {"12.487": "12487", "13.652": "13652", "0,9533": "0.9533"}),
        ("Wie viel sind 8 % von 2.500 Litern?", {"2.500": "2500"}),
        ("factura de 1.845 € con el 21% de iva", {"1.845": "1845"}),
        ("De R$ 1.287,40 pago R$68,14 e R$ 5,90", {"1.287,40": "1287.40", "68,14": "68.14", "5,90": "5.90"}),
        ("La route monte à 1 847 m sur 14,6 km. Quelle est la pente ?", {"1 847": "1847", "14,6": "14.6"}),
        ("Сколько будет 12 500 умножить на 1,5?", {"12 500": "12500", "1,5": "1.5"}),
        ("Von 2.743,60 € sind 26,375 % Steuer.", {"2.743,60": "2743.60", "26,375": "26.375"}),
        ("Am 3.5. um 14.30 Uhr sind es 1.200 Gäste für 2,5 Tage.", {"1.200": "1200", "2,5": "2.5"}),
        ("Wie viel ist ein Sack (2,5 kg) von 1.234.567?", {"2,5": "2.5", "1.234.567": "1234567"}),
        ("Was sind 3 % von CHF 1'436.50?", {"1'436.50": "1436.50"}),
        ("What is 7% of ₹1,25,000?", {"1,25,000": "125000"}),
        ("A house costs $400 000, a car 12\u202f500.", {"400 000": "400000", "12\u202f500": "12500"}),
        ("The pole is 2.105 m long and costs 9,50 € or $10.25.", {"9,50": "9.50"}),
    ],
)
def test_certain_numbers_get_the_models_notation(question, changes):
    expected = question
    for old, new in changes.items():
        expected = expected.replace(old, new)
    assert in_model_notation(question) == expected
    assert in_model_notation(expected) == expected
    assert set(map(Decimal, changes.values())) <= given_values(expected)


@pytest.mark.parametrize(
    "question",
    [
        "The wheel is 1.436 m around. How far do 1,250 turns go?",
        "1.436 * 2",
        "What is the mean of 1,2,3 and of 4,5?",
        "Wie groß ist der Mittelwert von 1,2,3 und von 4,5?",
        "Wie groß ist die Summe von 1,2 und 3?",
        "Wie weit ist der Punkt (1,5) von (-2,25) und von (1.436,2)?",
        "Quel est le maximum sur ]0,1[ et sur [2,5] ?",
        "Wie viele Tage sind es von 12.03.2024 bis 1.5.2025?",
        r"Wie groß ist der Wert von $f(x) = 1,5 + 2.500$ und \(3,5\) und \frac{1,5}{2} und x_1,2?",
        "Wie ist das Netz von 192.168.100.200 und `a = 1,5`?",
        "How much is in 2 500 ml bottles?",
        "Wie viel ist es, wenn wir an Tag 3 250 km fahren?",
        "Quelle est la moyenne de 120 135 150 et de 12 150 98 ?",
        "¿Cuánto es el total de $1,250 por 2.375 kg?",
        "Das Haus kostet 80,000 $ und wir zahlen 1,250 Dollar.",
        "Wie viel sind 4.125 % von 800?",
        "Wie viel kosten 2.375 kg, wenn ein Kilo 3.50 kostet?",
        "Wie viel sind 2.375 kg für 12 Franken?",
        "¿Cuánto cuesta el tanque a 1.659 €/l?",
        "What comes after 1,10,100?",
        "A triangle has sides of 3,4,5 cm, or of 2, 3,4 cm.",
        "Les and El drive 1.436 km to Los Angeles. How many miles are that?",
        "小明有1,250元，买了2.375千克。",
    ],
)
def test_look_alikes_stay(question):
    assert (in_model_notation(question), notation_note(question)) == (question, None)


def test_three_decimals_are_not_read_as_thousands_again():
    question = in_model_notation("Wie viel kosten 40 Liter für 1,659 € und mit Rabatt?")
    assert Decimal("1.659") in given_values(question)
    assert Decimal(1659) not in given_values(question)


def test_the_note_names_the_numbers():
    assert notation_note("1.436,50 € + 9,50 € + 9,50 €") == "Quorum read 1.436,50 as 1436.50; 9,50 as 9.50."
