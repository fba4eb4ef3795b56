"""The words that the grader knows in each language. English has rules of its own, in `finding/` and `parsing/`.

The first ten languages are those of MGSM (arXiv:2210.03057). Words are in lower case, and separated by commas.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field


@dataclass(frozen=True)
class Words:
    """The words of one language.

    Attributes:
        answer: announces the answer.
        question: labels a new question.
        scales: the words for large numbers, by their power of ten.
        has_spaces: whether a space separates the word for "answer" from what follows.
        scale_comes_first: as in "elfu 70", which is 70,000.
    """

    answer: str
    question: str = ""
    scales: Mapping[int, str] = field(default_factory=dict)
    has_spaces: bool = True
    scale_comes_first: bool = False


LANGUAGES = {
    "Bengali": Words("উত্তর", "প্রশ্ন,সমস্যা", {3: "হাজার", 5: "লাখ,লক্ষ", 6: "মিলিয়ন", 7: "কোটি"}),
    "Chinese": Words(
        "答案,答,回答,解答,正确选项,正確選項",
        "题目,问题,下一题,題目,問題",
        {2: "百", 3: "千", 4: "万,萬", 8: "亿,億"},
        has_spaces=False,
    ),
    "French": Words(
        "réponse,reponse,option correcte", "problème,exercice", {3: "mille", 6: "millions", 9: "milliard,milliards"}
    ),
    "German": Words(
        "antwort,richtige option", "frage,aufgabe", {3: "tausend", 6: "millionen,mio", 9: "milliarde,milliarden,mrd"}
    ),
    "Japanese": Words("答え,正解", "問題,質問", {2: "百", 3: "千", 4: "万", 8: "億"}, has_spaces=False),
    "Russian": Words(
        "ответ,вариант",
        "задача,вопрос",
        {
            3: "тысяча,тысячи,тысячу,тысяч,тыс",
            6: "миллион,миллиона,миллионов,млн",
            9: "миллиард,миллиарда,миллиардов,млрд",
        },
    ),
    "Spanish": Words("respuesta,opción correcta", "pregunta,problema,ejercicio", {3: "mil", 6: "millón,millones"}),
    "Swahili": Words("jibu", "swali", {3: "elfu", 5: "laki", 6: "milioni", 9: "bilioni"}, scale_comes_first=True),
    "Telugu": Words(
        "సమాధానం,ఉత్తరం",
        "ప్రశ్న,సమస్య",
        {3: "వెయ్యి,వేల,వేలు", 5: "లక్ష,లక్షల,లక్షలు", 6: "మిలియన్,మిలియన్ల,మిలియన్లు", 7: "కోటి,కోట్ల,కోట్లు"},
    ),
    "Thai": Words("คำตอบ", "โจทย์,คำถาม", {3: "พัน", 4: "หมื่น", 5: "แสน", 6: "ล้าน"}, has_spaces=False),
    "Arabic": Words("الإجابة,الاجابة,الجواب,إجابة,جواب"),
    "Armenian": Words("պատասխան"),
    "Bulgarian": Words("отговор"),
    "Czech and Slovak": Words("odpověď,odpoveď"),
    "Danish, Norwegian and Swedish": Words("svar"),
    "Dutch": Words("antwoord"),
    "Estonian": Words("vastus"),
    "Finnish": Words("vastaus"),
    "Georgian": Words("პასუხი"),
    "Greek": Words("απάντηση"),
    "Gujarati": Words("ઉત્તર,જવાબ"),
    "Hebrew": Words("תשובה,התשובה"),
    "Hindi": Words("उत्तर,जवाब"),
    "Hungarian": Words("válasz"),
    "Indonesian and Malay": Words("jawaban,jawapan"),
    "Italian": Words("risposta,opzione corretta"),
    "Kannada": Words("ಉತ್ತರ"),
    "Kazakh": Words("жауап,жауабы"),
    "Korean": Words("정답,답,답변", has_spaces=False),
    "Latvian": Words("atbilde"),
    "Lithuanian": Words("atsakymas"),
    "Malayalam": Words("ജവാബ്,ഉത്തരം"),
    "Persian": Words("پاسخ"),
    "Polish": Words("odpowiedź,odpowiedz"),
    "Portuguese": Words("resposta,opção correta"),
    "Punjabi": Words("ਜਵਾਬ,ਉੱਤਰ"),
    "Romanian": Words("răspuns,răspunsul"),
    "Serbian, Croatian and Slovene": Words("odgovor,одговор"),
    "Tamil": Words("பதில்,விடை"),
    "Turkish": Words("cevap,yanıt"),
    "Ukrainian": Words("відповідь"),
    "Vietnamese": Words("đáp án,câu trả lời"),
}


def answer_words(*, has_spaces: bool) -> tuple[str, ...]:
    return tuple(word for one in LANGUAGES.values() if one.has_spaces == has_spaces for word in one.answer.split(","))


def question_words() -> tuple[str, ...]:
    """As labels are written, with a capital."""
    return tuple({word.capitalize(): None for one in LANGUAGES.values() for word in one.question.split(",") if word})


def scale_words(words: Words) -> dict[str, int]:
    return {word: 10**power for power, names in words.scales.items() for word in names.split(",")}
