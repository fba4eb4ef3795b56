"""Calculations that only look false, in the ways in which real right solutions write them."""

import pytest

from quorum.arithmetic.claims import claims, false_calculations
from quorum.reranking.learned.arithmetic.calculations import marked


@pytest.mark.parametrize(
    "text",
    [
        r"$20\pi = \pi (2)^2 h$",
        r"\[2^3 m = 2^7\]",
        "So 5 * 40 = 8 * x.",
        "So 30 + 12 - Number in both = 35.",
        r"$43 \div 8 = 5$ remainder 3",
        r"$60^\circ = \frac{\pi}{3}$",
        r"$40\% \times 50 = 20$",
        r"\[3 \text{ meters} = 3 \times 100 \text{ centimeters}\]",
        r"\[2 \cdot 4 = 9\] which is not true.",
        "We have 2 1/2 = 5/2.",
        r"It is $\$12,\!000 \times 0.5 = \$6,\!000$.",
        "Total = Tables with 2 chairs each * 2 = 9 * 2 = 18",
        "It takes 18 / 0.67 ≈ 26.85 weeks.",
    ],
)
def test_what_only_looks_false(text):
    assert not all(is_right for *_, is_right in marked(text))
    assert false_calculations(text) == []


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("\\[\n4837 \\times 2916 = 14104792\n\\]", r"4837 \times 2916 = 14104792"),
        ("Shirts: 157 x $192 = $28,884", "157 x $192 = $28,884"),
        ("He walks 5 m + 7 m = 13 m.", "5 m + 7 m = 13 m"),
    ],
)
def test_what_is_false(text, expected):
    assert false_calculations(text) == [expected]


@pytest.mark.parametrize(
    "text",
    [
        "673 × 418 = 281,314, so we are done.",
        "Das sind 2,5 * 4 = 10 Euro.",
        "Son 3 × 1.200 = 3600 euros.",
        r"\(\frac{18}{72} = 25\%\)",
        "18 / 72 * 100 = 25%",
        r"\(\frac{200}{3} \approx 67\)",
        r"\(\frac{2}{7} \approx \boxed{0.29}\)",
        r"\(2.5(12) + 8 = 38\)",
        "3 + 4 = 7 * 2 = 14",
        "10 / 3 = 3.3, and 3.3 * 600 = 2000",
        "0.1 + 0.2 = 0.30000000000000004",
        r"$\pi \cdot 10^2 = 314$",
    ],
)
def test_what_is_true(text):
    assert {is_right for *_, is_right in claims(text)} == {True}


@pytest.mark.parametrize(
    "text",
    [
        r"\(\frac{3}{4} \text{ hour} = 45 \text{ minutes}\)",
        "6 × 250 g = 1.5 kg",
        "So 8 × 9 = 2 (mod 7).",
        "Modulo 7, we have 5 * 3 = 1",
        "In base 8, 7 + 1 = 10",
        "The film ends at 7:40 + 35 minutes = 8:15.",
        "Check whether 6 * 7 = 43.",
        "80 + 25% = 100",
        "x = 1/2 or x = 3",
        "Cost of 2 nights = 80 * 2\nCost of 3 nights = 240",
        "x = 1/2\nThe other root is\nx = 3",
        "Total = 1000 * 3\nStep 2: Add the fee of 20.\nTotal = 3020",
        "r = 100 / 3\nThe outer circle has\nR = 34.5",
        "One root is x = 100 / 3\nx = 12 is the other.",
        "Then 2x = 100 / 3\nx = 34",
        "2 nights = 80 * 2\n3 nights = 240",
        "3 miles = 3 * 1760\n3 miles = 15840 feet",
        "5 feet = 5 * 12\n5 feet = 152.4 cm",
        "0x2730 = 10032 in decimal",
        "7 + 8 + 4 = 20 (carry the 2)",
        "$e^{1000} = 5$",
        r"$(2+\sqrt{3})^{2024} = (7+4\sqrt{3})^{1012}$",
        r"$1.5 \cdot 10^{308}(1+i) = 0$",
        "9^9^9^9 = 1, 1/0 = 2, (-8)^0.5 = 3",
        "Ann's 12 * 12 = 154 has a slip.",
    ],
)
def test_what_is_left_alone(text):
    assert claims(text, "Ann says 12 * 12 = 154. Is that so?") == []


@pytest.mark.parametrize(
    ("text", "false", "true"),
    [
        (r"\[\begin{aligned} T &= 14 \times 23 \\ &= 332 \end{aligned}\]", "332", "322"),
        ("$$\\begin{aligned}\n18 \\cdot 7 &= 126 \\\\\n126 + 59 &= 175\n\\end{aligned}$$", "175", "185"),
        ("Total = 36 × 14\n= 514", "514", "504"),
        ("Total boxes = 347 * 286\nTotal boxes = 99,902 boxes", "902", "242"),
        ("Days = 10,698,000 / 48\n\nStep 3: Perform the division.\nDays = 223,144", "223,144", "222,875"),
        ("P = 354.93 / 1.123\n6. Now divide by 1.123:\nP ≈ 314.67", "314.67", "316.06"),
        ("So, total planks = 1643 * 96\nTotal planks = 157,088", "088", "728"),
        ("$980 / 168 slices = approximately $5.733 per slice", "733", "833"),
        ("I repay 36 * 155 = 5,680, since I borrow 5,000.", "680", "580"),
        ("- Total: 47 × 19 = **883**", "883", "893"),
        (r"\[ 123456 \times 654321 = 80779853386 \]", "386", "376"),
        (r"\(1234.5 \times 12 = 14824\)", "824", "814"),
        (r"\(240 \times 15\% = 38\)", "38", "36"),
        (r"\sqrt{144} = 13", "13", "12"),
        (r"\sqrt{3^2+4^2} = 6", "6", "5"),
        ("64^(1/3) = 5", "5", "4"),
        ("250 * (1.04)**-3 = 232.25", "232", "222"),
        ("15% of 240 = 38", "38", "36"),
        ("Der Zug fährt 150 / 2,5 = 70 km/h.", "70", "60"),
        ("(1.042)^6 ≈ 1.2650", "2650", "2800"),
        ("150 * 458 + 326 * 458 = 68,700 + 149,388", "388", "308"),
        ("Cost of 9 nights = $131.15 * 9\nCost of 9 nights = $1,190.35", "190", "180"),
        ("Share = 7,245 * 0.35 * 0.55\nShare = 7,245 * 0.1925\nShare = 1,394.16", ".16", ".66"),
        (r"\[ x = \frac{746}{0.35} = 2231.428571 \ldots \]", "2231", "2131"),
        (r"x = 746/0.35 = 2231.428571 \dots", "2231", "2131"),
        ("60 miles/hour * 3 hours = 170 miles", "170", "180"),
        ("18 ft × 23 ft = 404 ft²", "404", "414"),
        ("Volume = 18 * 23 * 11\nVolume = 4,544 cm³", "544", "554"),
        ("Let the cost be C = 347 * 286\nC = 99,902", "902", "242"),
        ("15% tip = 248 * 0.15\n15% tip = $36.20", "36.", "37."),
    ],
)
def test_a_slip_is_found_and_its_twin_is_true(text, false, true):
    assert len(false_calculations(text)) == 1
    assert {is_right for *_, is_right in claims(text.replace(false, true))} == {True}
