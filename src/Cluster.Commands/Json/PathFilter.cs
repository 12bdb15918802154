using System.Text;
using System.Text.RegularExpressions;

namespace Cluster.Commands.Json;

/// <summary>One side of a comparison: a constant, or a path from the tested value or from the root.</summary>
internal readonly record struct FilterTerm(ReadOnlyMemory<byte> Constant, JsonPath? Path = null, bool IsFromRoot = false)
{
    public List<JsonPlace> Select(StoredJson document, JsonPlace tested) =>
        Path?.Select(document, IsFromRoot ? document.Root : tested) ?? [new JsonPlace(null, Constant, document.Version)];
}

/// <summary>The condition in `[?…]`.</summary>
internal abstract record PathFilter
{
    public abstract bool Passes(StoredJson document, JsonPlace tested);

    /// <param name="NeedsAll">`&amp;&amp;`, and otherwise `||`.</param>
    public sealed record Junction(List<PathFilter> Parts, bool NeedsAll) : PathFilter
    {
        public override bool Passes(StoredJson document, JsonPlace tested)
        {
            foreach (var part in Parts)
                if (part.Passes(document, tested) != NeedsAll) return !NeedsAll;
            return NeedsAll;
        }
    }

    public sealed record Not(PathFilter Inner) : PathFilter
    {
        public override bool Passes(StoredJson document, JsonPlace tested) => !Inner.Passes(document, tested);
    }

    public sealed record Exists(FilterTerm Term) : PathFilter
    {
        public override bool Passes(StoredJson document, JsonPlace tested)
        {
            document.Keys.Spend();
            return Term.Select(document, tested).Count > 0;
        }
    }

    /// <summary>A side that has no value, or several, passes only `!=`. So do two values of different types.</summary>
    public sealed record Comparison(FilterTerm Left, string Operator, FilterTerm Right) : PathFilter
    {
        public const int PatternBytesMax = 1024;

        /// <summary>What an automaton with counted repetitions can have, and the characters that cost as much as building one.</summary>
        private const int StatesMax = 10_000, BuildingChars = 64;

        /// <summary>Far more than a shard's actor takes.</summary>
        private const int SearchStepsMax = 1 << 24;

        /// <summary>The search takes linear time, but cannot be interrupted.</summary>
        private static readonly TimeSpan PatternTimeMax = TimeSpan.FromSeconds(1);

        /// <summary>It finds no back references or look-arounds, like the engine of RedisJSON.</summary>
        private const RegexOptions Options = RegexOptions.NonBacktracking | RegexOptions.CultureInvariant;

        public override bool Passes(StoredJson document, JsonPlace tested)
        {
            document.Keys.Spend(2);
            if (Left.Select(document, tested) is not [var left] || Right.Select(document, tested) is not [var right])
                return Operator == "!=";
            if (Operator == "=~") return (left.Kind, right.Kind) is (JsonKind.String, JsonKind.String) && Matches(document, left, right);
            int? order = OrderOf(document, left, right);
            return Operator switch
            {
                "==" => order == 0,
                "!=" => order != 0,
                "<" => order < 0,
                "<=" => order <= 0,
                ">" => order > 0,
                _ => order >= 0,
            };
        }

        private static ReadOnlySpan<byte> StringOf(StoredJson document, JsonPlace place)
        {
            var text = document.TextOf(place).Span;
            document.Keys.Spend(text.Length / 64);
            return JsonText.Unescape(text[1..^1]);
        }

        private static int? OrderOf(StoredJson document, JsonPlace left, JsonPlace right)
        {
            if (left.IsNumber && right.IsNumber) return JsonNumber.Parse(left.Stored.Span).CompareTo(JsonNumber.Parse(right.Stored.Span));
            if (left.Kind != right.Kind) return null;
            if (left.Kind == JsonKind.String) return StringOf(document, left).SequenceCompareTo(StringOf(document, right));
            if (left.Kind == JsonKind.Boolean) return left.Stored.Span.SequenceCompareTo(right.Stored.Span);
            document.Keys.Spend(left.Stored.Length / 16);
            return JsonText.AreEqual(document.TextOf(left).Span, document.TextOf(right).Span) ? 0 : null;
        }

        /// <summary>An invalid pattern matches nothing, because it may come from the document.</summary>
        private static bool Matches(StoredJson document, JsonPlace text, JsonPlace pattern)
        {
            var expression = StringOf(document, pattern);
            if (expression.Length > PatternBytesMax)
                throw new CommandLimitException($"ERR a regular expression in a JSON path has at most {PatternBytesMax} bytes");
            document.Keys.Staged.CheckClock();
            try
            {
                string input = Encoding.UTF8.GetString(StringOf(document, text));
                // The worst case is counted first, so that a long search runs on a worker.
                long states = expression.Contains((byte)'{') ? StatesMax : expression.Length;
                document.Keys.Spend(Math.Min((BuildingChars + input.Length) * states / 4, SearchStepsMax));
                return Regex.IsMatch(input, Encoding.UTF8.GetString(expression), Options, PatternTimeMax);
            }
            catch (RegexParseException)
            {
                return false;
            }
            catch (Exception e) when (e is NotSupportedException or RegexMatchTimeoutException)
            {
                throw new CommandLimitException("ERR a regular expression in a JSON path is too complex, or looks around or back");
            }
        }
    }
}
